using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Measures commands of the CLI, in messages per second.</summary>
/// <param name="payloadBytes">The size of a payload.</param>
/// <param name="duration">How long <c>wiber bench</c> runs.</param>
internal sealed class CliLoad(int payloadBytes, TimeSpan duration)
{
    private const int Keys = 5_000;
    private const int KeyedPartitions = 100;

    /// <summary>The program and the arguments that start the CLI.</summary>
    public static string[] Command
    {
        get
        {
            ProcessStartInfo cli = Environment.GetEnvironmentVariable("WIBER_CONSOLE") is { Length: > 0 } named
                ? new ProcessStartInfo(named)
                : ConsoleExecutable.CreateStart();
            return [cli.FileName, .. cli.ArgumentList];
        }
    }

    /// <summary>Times <c>wiber send --ndjson</c> with a file as its input, less the time that it takes for one line.</summary>
    public async Task<double> SendAsync(WiberCluster cluster, long count, LineField field, CancellationToken cancellationToken)
    {
        using var client = new WiberClient(cluster.Config);
        await client.CreateTopicAsync(
            new NewTopic { Topic = CaseSide.Topic, Partitions = field == LineField.Key ? KeyedPartitions : 1 }, cancellationToken);
        string input = Path.Combine(Path.GetDirectoryName(cluster.Config.FilePath)!, "input.ndjson");
        await TimeAsync(1);
        TimeSpan startup = await TimeAsync(1);
        TimeSpan elapsed = await TimeAsync(count);

        // With few lines, the difference is noise and could be negative.
        elapsed = elapsed > 2 * startup ? elapsed - startup : elapsed / 2;

        await client.PreferLeaderAsync(cancellationToken);
        long stored = (await client.GetTopicAsync(CaseSide.Topic, cancellationToken)).Partitions.Sum(each => each.EndOffset);
        return stored == count + 2
            ? count / elapsed.TotalSeconds
            : throw new InvalidOperationException($"{count + 2} lines were acknowledged, but the topic has {stored} messages");

        async Task<TimeSpan> TimeAsync(long lines)
        {
            WriteLines(input, lines, field, cancellationToken);
            long start = Stopwatch.GetTimestamp();
            await RunAsync(cluster, input, ["send", CaseSide.Topic, "--ndjson"], cancellationToken);
            return Stopwatch.GetElapsedTime(start);
        }
    }

    public async Task<double> BenchAsync(WiberCluster cluster, string load, CancellationToken cancellationToken)
    {
        string output = await RunAsync(
            cluster,
            "/dev/null",
            ["bench", .. load.Split(' '), "--size", $"{payloadBytes}", "--duration", $"{(long)duration.TotalMilliseconds}ms", "--json"],
            cancellationToken);
        using JsonDocument result = JsonDocument.Parse(output);
        return result.RootElement.GetProperty("messagesPerSecond").GetDouble();
    }

    private static Task<string> RunAsync(WiberCluster cluster, string input, string[] arguments, CancellationToken cancellationToken)
    {
        // With a pipe, this process would compete for the CPU while it copies the input.
        return ServerProcess.RunAsync(
            "/bin/sh",
            ["-c", "exec \"$@\" < \"$0\"", input, .. Command, .. arguments, "--config", cluster.Config.FilePath],
            cancellationToken);
    }

    private void WriteLines(string path, long count, LineField field, CancellationToken cancellationToken)
    {
        string payload = Encoding.ASCII.GetString(Payload.Create(payloadBytes));
        using var file = new FileStream(path, FileMode.Create);
        using var writer = new StreamWriter(file, bufferSize: 1 << 20);
        for (long line = 0; line < count; line++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string prefix = field switch
            {
                LineField.Id => $"\"id\":\"{Guid.NewGuid()}\",",
                LineField.Key => string.Create(CultureInfo.InvariantCulture, $"\"key\":\"key-{line % Keys}\","),
                _ => "",
            };
            writer.Write($"{{{prefix}\"payload\":\"{payload}\"}}\n");
        }

        // Otherwise the kernel would write the file back during the measurement.
        writer.Flush();
        file.Flush(flushToDisk: true);
    }
}

/// <summary>The field that each input line has in addition to its payload.</summary>
internal enum LineField
{
    None,
    Id,
    Key,
}
