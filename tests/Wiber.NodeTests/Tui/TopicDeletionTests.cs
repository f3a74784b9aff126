using Wiber.Client;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Consuming;
using Wiber.FrontEndTests.Tui;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Terminal;

namespace Wiber.NodeTests.Tui;

/// <summary>Goal: the CLI deletes any topic of a queue, and names what the queue loses.</summary>
public sealed class TopicDeletionTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("a", "", "ends with its topic")]
    [InlineData("b", ".dead", "loses dead letters")]
    [InlineData("c", ".job-output", "loses the records")]
    public async Task The_prompt_and_a_warning_name_the_queue(string topic, string suffix, string loss)
    {
        await TestCluster.WaitUntilAsync(() => Task.FromResult(node.Broker.Supports(ClusterFeature.JobRows)), "the newest cluster version");
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(topic, "job");
        await client.CreateQueueAsync($"of-{topic}", new QueuePolicy { Topic = topic }, runExisting: true);
        string[] delete = ["topics", "delete", topic + suffix, "--config", node.Http.BaseAddress!.ToString()];
        string expected = $"queue \"of-{topic}\" {loss}";
        using var prompt = new StringWriter();
        var terminal = new CommandStreams { Input = Stream.Null, Output = TextWriter.Null, Error = prompt, IsInputTerminal = true };

        Assert.Equal(ExitCode.Failed, await WiberCommandLine.RunAsync(delete, terminal, LongTimeouts.Client, CancellationToken.None));
        ConsoleRun confirmed = await ConsoleRun.OfAsync([.. delete, "--yes"]);

        Assert.Contains(expected, prompt.ToString(), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Done, confirmed.ExitCode);
        Assert.StartsWith($"wiber: warning: {expected}", confirmed.Error, StringComparison.Ordinal);
        Assert.Null(node.Broker.FindConfig(topic + suffix));
    }
}
