using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>
/// Goal: whoever started a node hears why it ended a moment later. Method: nodes that are down, with what they or their runtime wrote
/// beforehand.
/// </summary>
public sealed class LastWordsTests : IDisposable
{
    private readonly FakeNode _node = new("");

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData("", "", "no reason was logged")]
    [InlineData("2026-01-31T12:00:00.0Z CRT n1: [n1] ENDS: no luck\n2026-01-31T12:00:01.0Z INF n1: bye\n", "", "n1: [n1] ENDS: no luck")]
    [InlineData("2026-01-31T12:00:00.0Z INF n1: fine\n", "Unhandled exception.\n", "Unhandled exception.")]
    public void A_node_that_ended_after_its_start_says_why(string log, string crash, string reason)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(NodeFiles.ConsoleLog(_node.DataDirectory))!);
        File.WriteAllText(NodeFiles.ConsoleLog(_node.DataDirectory), log);
        File.WriteAllText(NodeFiles.CrashLog(_node.DataDirectory), crash);
        var started = new StartedNode(_node.Process.Node, NodeRunState.Down, null);

        NodeStartException? error = new ClusterControl(_node.Config).LookAgain([started]).Single().Error;

        Assert.StartsWith($"node n1 exited after starting: {reason}", error?.Message, StringComparison.Ordinal);
    }
}
