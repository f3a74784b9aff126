using Wiber.Admin.Services;
using Wiber.Platform;

namespace Wiber.UnitTests.Client.Setup;

/// <summary>Goal: only a finished run proves a scheduled task. Method: a stand-in for a German schtasks.exe.</summary>
public sealed class TaskTrialTests
{
    private const string HasNotRun = "267011";
    private const string Running = "267009";

    private readonly List<string> _calls = [];

    [Theory]
    [InlineData("0", 0)]
    [InlineData("1", 1)]
    [InlineData("-2147024891", -2147024891)]
    public async Task A_trial_waits_for_the_result_of_a_long_run(string last, int result)
    {
        Assert.Equal(result, await RunAsync([HasNotRun, .. Enumerable.Repeat(Running, 1_000), last]));
        Assert.Equal(["/create", "/run", "/query", "/delete"], _calls.Distinct());
    }

    [Theory]
    [InlineData(HasNotRun)]
    [InlineData("")]
    public async Task A_task_without_a_result_fails_and_is_deleted(string result)
    {
        await Assert.ThrowsAsync<SetupException>(() => RunAsync(Enumerable.Repeat(result, 1_000)));
        Assert.Equal("/delete", _calls[^1]);
    }

    private Task<int> RunAsync(IEnumerable<string> results)
    {
        var rows = new Queue<string>(results.Select(result =>
            $"\"PC\",\"\\backup\",\"Nicht zutreffend\",\"Bereit\",\"Interaktiv/Hintergrund\",\"30.11.1999 00:00:00\",\"{result}\",\"ana\""));
        return new TaskTrial(Schedule, TimeSpan.Zero).RunAsync("backup", "task.xml", default);

        Task<string> Schedule(string[] arguments, CancellationToken _)
        {
            _calls.Add(arguments[0]);
            return Task.FromResult(arguments[0] == "/query" ? rows.Dequeue() : "");
        }
    }
}
