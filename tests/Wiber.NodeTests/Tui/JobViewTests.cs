using System.Text;
using Wiber.Client;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing.Jobs;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.NodeTests.Tui;

/// <summary>Goal: the CLI explains a failed job after its worker has left. Method: one node, and a worker that fails one job.</summary>
public sealed class JobViewTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task A_failed_run_is_found_and_explained_in_80_columns()
    {
        await _client.CreateScheduleAsync("nightly", "0 2 29 2 *", "imports", "a.csv " + new string('x', 150));
        await _client.RunScheduleAsync("nightly");
        await FailingWorker.RunAsync(_client, "imports", "importer");

        ConsoleRun schedules = await RunAsync("schedule");
        string table = (await RunAsync("jobs importer --run nightly")).Output;

        Assert.Contains("last run dead", schedules.Output, StringComparison.Ordinal);
        Assert.Matches("wiber jobs --run '?nightly@", schedules.Error);
        Assert.Matches(@"\nnightly@\S+ +dead .* [-\d]+ [:\d]+ +a.csv x+…\n  exit code 1\n", table);
        Assert.All((schedules.Output + table).Split('\n'), line => Assert.InRange(line.Length, 0, 80));
        Assert.Contains("1 dead job is not listed", (await RunAsync("jobs importer")).Error, StringComparison.Ordinal);
        Assert.Matches(
            "attempt 1 on night-1, PID 42\n.*ran for 3s\n.*exit code 1\noutput +<b>disk</b> full\n",
            (await RunAsync("jobs show importer --since 1h")).Output);
        Assert.Empty((await RunAsync("jobs importer --until 1h --json")).Output);
    }

    [Fact]
    public async Task The_bytes_of_a_failed_job_are_unchanged_except_in_a_terminal()
    {
        await _client.PublishAsync("reports", "x");
        await FailingWorker.RunAsync(_client, "reports", "reporter", [0x4B, 0xF6, 0x1B]);

        ConsoleRun piped = await RunAsync("jobs show reporter reports@0 --output", isTerminal: false);

        Assert.Equal(new ConsoleRun(ExitCode.Failed, "K\u00F6\e", "wiber: job reports@0 is dead: exit code 1\n"), piped);
        Assert.Equal("S/Yb\n", (await RunAsync("jobs show reporter reports@0 --output")).Output);
    }

    /// <summary>Redirected output is returned with one character per byte.</summary>
    private async Task<ConsoleRun> RunAsync(string line, bool isTerminal = true)
    {
        using var bytes = new MemoryStream();
        using var output = new StreamWriter(bytes) { NewLine = "\n", AutoFlush = true };
        using var error = new StringWriter { NewLine = "\n" };
        int exitCode = await WiberCommandLine.RunAsync(
            [.. line.Split(' '), "--config", node.Http.BaseAddress!.ToString()],
            new CommandStreams { Input = Stream.Null, Output = output, BinaryOutput = bytes, Error = error, IsOutputTerminal = isTerminal },
            LongTimeouts.Client,
            CancellationToken.None);
        return new ConsoleRun(exitCode, (isTerminal ? Encoding.UTF8 : Encoding.Latin1).GetString(bytes.ToArray()), error.ToString());
    }
}
