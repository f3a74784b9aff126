using Wiber.Admin.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Fixtures.Client.Processes;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.UnitTests.Client.Processes;

/// <summary>The launcher of a node reports why it has exited, from its record and never from its log.</summary>
public sealed class ExitReasonTests : IDisposable
{
    private readonly FakeNode _node = new("");

    public ExitReasonTests()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(NodeFiles.ConsoleLog(_node.DataDirectory))!);
        File.WriteAllText(NodeFiles.ConsoleLog(_node.DataDirectory), "2026-01-31T12:00:00.0Z CRT n1: [n1] ENDS: an earlier failure\n");
    }

    public void Dispose() => _node.Dispose();

    [Theory]
    [InlineData(true, "the disk has failed", "the disk has failed")]
    [InlineData(false, "SIGTERM", "it was stopped (SIGTERM)")]
    public void The_record_is_reported(bool isFailure, string message, string expected)
    {
        ExitReason.Save(_node.DataDirectory, new ExitReason(isFailure, message));

        Assert.Equal($"node n1 exited after starting: {expected}", FindError());
    }

    [Theory]
    [InlineData("", "; see ")]
    [InlineData("Stack overflow.\n", "; its standard error has: Stack overflow.")]
    public void A_pid_file_without_a_record_is_a_kill_or_a_crash(string crash, string expected)
    {
        new NodePidFile(Environment.ProcessId, "an earlier process", "n1", "fake").Write(_node.DataDirectory);
        File.WriteAllText(NodeFiles.CrashLog(_node.DataDirectory), crash);

        Assert.StartsWith($"node n1 exited after starting: {ExitReason.Killed}{expected}", FindError(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("{\"isFailure\":true,\"mess")]
    public void A_torn_record_counts_as_missing(string content)
    {
        File.WriteAllText(Path.Combine(_node.DataDirectory, "logs", "exit.json"), content);

        Assert.StartsWith("node n1 exited after starting: it recorded no exit reason; see ", FindError(), StringComparison.Ordinal);
    }

    private string? FindError() =>
        new ClusterControl(_node.Config).LookAgain([new StartedNode(_node.Process.Node, NodeRunState.Down, null)]).Single().Error?.Message;
}
