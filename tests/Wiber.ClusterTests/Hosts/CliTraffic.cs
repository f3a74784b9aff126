using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// A writer (<c>wiber send</c>) and a reader (<c>wiber receive --follow</c>) on the client's host. The writer publishes the numbers
/// from 0, each after the previous one is acknowledged.
/// </summary>
/// <param name="program">The CLI, or a program that runs it.</param>
/// <param name="prefix">The arguments that precede the command.</param>
/// <param name="options">The options that select the cluster and the token.</param>
/// <param name="topic">The topic.</param>
/// <param name="readLogs">Returns the nodes' logs, for failure messages.</param>
internal sealed class CliTraffic(string program, string[] prefix, string[] options, string topic, Func<string> readLogs) : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<long> _acknowledgedAt = new();
    private readonly ConcurrentQueue<(string Payload, long ReceivedAt)> _received = new();
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly List<Process> _processes = [];
    private Task _writing = Task.CompletedTask;
    private volatile bool _isStopping;

    public CliTraffic(HostedCluster cluster)
        : this(CliOf(cluster), [], cluster.CliOptions, "numbers", () => string.Join('\n', cluster.NodeIds.Select(cluster.ReadLog)))
    {
    }

    /// <summary>The number of messages that have been acknowledged.</summary>
    public int Acknowledged => _acknowledgedAt.Count;

    /// <summary>The CLI on the client's host.</summary>
    public static string CliOf(HostedCluster cluster) =>
        cluster.Network.ProgramOn(NodeNetwork.ClientHost, ProgramRun.Locate("Wiber.Tui", "wiber"));

    /// <summary>Returns when the first messages have been written and read.</summary>
    public async Task StartAsync()
    {
        _writing = WriteAsync(Start("send", topic));
        await WaitAsync(() => !_acknowledgedAt.IsEmpty, "the first acknowledgement");
        Process reader = Start("receive", topic, "--follow", "--from", "earliest");
        reader.OutputDataReceived += (_, line) =>
        {
            if (line.Data is not null)
            {
                using JsonDocument message = JsonDocument.Parse(line.Data);
                _received.Enqueue((message.RootElement.GetProperty("payload").GetString()!, Stopwatch.GetTimestamp()));
            }
        };
        reader.BeginOutputReadLine();
        await MeasureResumeAsync();
    }

    /// <summary>Waits until a message that is published from now on is acknowledged and read, and describes how long that took.</summary>
    public async Task<string> MeasureResumeAsync()
    {
        long start = Stopwatch.GetTimestamp();

        // One message may be in flight already.
        int number = _acknowledgedAt.Count + 1;
        await WaitAsync(() => _acknowledgedAt.Count > number, "the writer to resume");
        await WaitAsync(() => _received.Count > number, "the reader to resume");
        TimeSpan writer = Stopwatch.GetElapsedTime(start, _acknowledgedAt.ElementAt(number));
        TimeSpan reader = Stopwatch.GetElapsedTime(start, _received.ElementAt(number).ReceivedAt);
        return $"writer resumed after {writer.TotalSeconds:0.00} s, reader after {reader.TotalSeconds:0.00} s";
    }

    /// <summary>Stops the writer. The reader must have each acknowledged message once and in order, and so must the cluster.</summary>
    public async Task VerifyAsync()
    {
        _isStopping = true;
        await _writing;
        string[] acknowledged = [.. Enumerable.Range(0, _acknowledgedAt.Count).Select(number => $"{number}")];
        await WaitAsync(() => _received.Count >= acknowledged.Length, "the reader to reach the end");
        Assert.Equal(acknowledged, _received.Select(message => message.Payload));
        Assert.Equal(acknowledged, await ReadStoredAsync());
    }

    /// <summary>Returns the payloads that the cluster has.</summary>
    public async Task<string[]> ReadStoredAsync()
    {
        string stored = await Start("receive", topic, "--consistency", "linearizable").StandardOutput.ReadToEndAsync();
        return
        [
            .. stored.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonSerializer.Deserialize<JsonElement>(line).GetProperty("payload").GetString()!),
        ];
    }

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        _processes.ForEach(process => process.Kill());
        await _writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _processes.ForEach(process => process.Dispose());
    }

    private Process Start(params string[] arguments)
    {
        Process process = Process.Start(
            new ProcessStartInfo(program, [.. prefix, .. arguments, "--json", "--timeout", "60", .. options])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        _processes.Add(process);
        process.ErrorDataReceived += (_, line) => _errors.Enqueue($"{arguments[0]}: {line.Data}");
        process.BeginErrorReadLine();
        return process;
    }

    private async Task WriteAsync(Process writer)
    {
        while (!_isStopping)
        {
            await writer.StandardInput.WriteLineAsync($"{_acknowledgedAt.Count}");
            Assert.NotNull(await writer.StandardOutput.ReadLineAsync());
            _acknowledgedAt.Enqueue(Stopwatch.GetTimestamp());
            await Task.Delay(Interval);
        }
    }

    private Task WaitAsync(Func<bool> condition, string what) => TestCluster.WaitUntilAsync(
        () => Task.FromResult(condition()),
        what,
        () => Task.FromResult(string.Join('\n', _errors.Append(readLogs()))));
}
