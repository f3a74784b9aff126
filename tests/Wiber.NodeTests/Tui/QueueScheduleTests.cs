using Wiber.Client;
using Wiber.FrontEndTests.Tui;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Tui.CommandLine;

namespace Wiber.NodeTests.Tui;

public sealed class QueueScheduleTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("--queue", true)]
    [InlineData("--paused", true)]
    [InlineData("--queue --missed all", false)]
    [InlineData("--queue --skip-if-unfinished false", false)]
    public async Task The_runs_of_a_queue_do_not_overlap_by_default(string options, bool skips)
    {
        string name = $"q{Guid.NewGuid():n}";
        using var client = new WiberClient([node.Http.BaseAddress!]);
        await client.CreateQueueAsync(name);

        ConsoleRun run = await ConsoleRun.OfAsync(
            ["schedule", "create", name, "0 2 * * *", name, "start", .. options.Split(' '), "--config", node.Http.BaseAddress!.ToString()]);

        Assert.Equal((ExitCode.Done, ""), (run.ExitCode, run.Error));
        Assert.Equal(skips, (await client.GetSchedulesAsync()).Single(each => each.Name == name).SkipIfUnfinished);
    }
}
