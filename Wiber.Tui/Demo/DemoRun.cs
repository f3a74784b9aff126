using System.Diagnostics;
using Wiber.Admin.Configuration;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Protocol.Files;
using Wiber.Tui.CommandLine;
using Wiber.Tui.Formatting;

namespace Wiber.Tui.Demo;

/// <summary>
/// Kills the leader of a cluster with SIGKILL while messages are published, and checks that every acknowledged message is on
/// every node, once, in its place, afterwards.
/// </summary>
/// <param name="cluster">A cluster that does not run yet. The caller disposes of it.</param>
/// <param name="tell">Told each step.</param>
internal sealed class DemoRun(DemoCluster cluster, Action<string> tell)
{
    private const string Topic = "demo";

    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan AgreementTimeout = TimeSpan.FromSeconds(10);

    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly FailoverWatch _failover = new();
    private NodeConfig? _killed;

    private ClusterConfig Config => cluster.Config;

    /// <summary>Runs the demo.</summary>
    /// <exception cref="CommandException">There was no leader in time.</exception>
    /// <exception cref="NodeStartException">A node did not start.</exception>
    /// <exception cref="WiberApiException">A message was not acknowledged in time, or a node did not answer.</exception>
    public async Task<DemoDocument> RunAsync(CancellationToken cancellationToken)
    {
        using var client = new WiberClient(Config);
        await StartAsync(client, cancellationToken);

        var publisher = new DemoPublisher(client, Topic, _failover);
        long publishingBegan = Stopwatch.GetTimestamp();
        await publisher.RunAsync(token => KillLeaderAsync(client, token), cancellationToken);
        double perSecond = DemoPublisher.MessageCount / Stopwatch.GetElapsedTime(publishingBegan).TotalSeconds;
        ClusterStatus after = await ClusterControl.WaitForLeaderAsync(client, LeaderTimeout, cancellationToken);
        tell($"failover: {_failover.Elapsed?.TotalMilliseconds:0} ms from the kill to the first acknowledgement of a message "
            + $"sent after it; {after.Leader} is the leader in term {after.Term}");
        tell($"{publisher.Acknowledged.Count} messages acknowledged, {perSecond:0} msg/s including the failover");

        NodeConfig other = Config.Nodes.First(node => node.Id != _killed!.Id && node.Id != after.Leader);
        IReadOnlyList<ReadMessage> early = await ReadAsync(other, publisher, cancellationToken);
        tell($"read {early.Count} messages back from follower {other.Id} while {_killed!.Id} is down");

        long restartBegan = Stopwatch.GetTimestamp();
        int pid = await cluster.ProcessOf(_killed).StartAsync(cancellationToken);
        tell($"restarted {_killed.Id} (pid {pid})");
        IReadOnlyList<NodeStatus> logs = await LogAgreement.WaitAsync(client, Config, AgreementTimeout, cancellationToken);
        TimeSpan catchUp = Stopwatch.GetElapsedTime(restartBegan);
        bool isSame = LogAgreement.IsSame(logs);
        if (isSame)
        {
            tell($"{_killed.Id} caught up in {catchUp.TotalMilliseconds:0} ms: all nodes have the log up to index "
                + $"{logs[0].LogHash!.Index} with hash {logs[0].LogHash!.Hash}");
        }

        List<string> findings = [.. VerifyLogs(logs), .. await VerifyAsync(publisher, other, early, cancellationToken)];
        return new DemoDocument
        {
            Passed = findings.Count == 0,
            AcknowledgedCount = publisher.Acknowledged.Count,
            ProducerCount = DemoPublisher.ProducerCount,
            MessagesPerSecond = Math.Round(perSecond),
            KilledNode = _killed.Id,
            LeaderAfter = after.Leader,
            FailoverMs = _failover.Elapsed?.TotalMilliseconds,
            CatchUpMs = isSame ? catchUp.TotalMilliseconds : null,
            LogIndex = logs[0].LogHash?.Index,
            LogHash = isSame ? logs[0].LogHash?.Hash : null,
            DurationMs = Stopwatch.GetElapsedTime(_start).TotalMilliseconds,
            Findings = findings,
        };
    }

    private static IEnumerable<string> VerifyLogs(IReadOnlyList<NodeStatus> logs)
    {
        if (!LogAgreement.IsSame(logs))
        {
            yield return $"the logs of the nodes still differ after {AgreementTimeout.TotalSeconds:0} s: "
                + string.Join("; ", logs.Select(node => $"{node.Node} index {node.LogHash?.Index} hash {node.LogHash?.Hash}"));
        }
    }

    private async Task StartAsync(WiberClient client, CancellationToken cancellationToken)
    {
        await cluster.StartAsync(cancellationToken);
        ClusterStatus status = await ClusterControl.WaitForLeaderAsync(client, LeaderTimeout, cancellationToken);
        if (status.Leader is null)
        {
            throw new CommandException(ExitCode.NoLeader, $"no leader was elected within {LeaderTimeout.TotalSeconds:0} s; "
                + "run the demo again");
        }

        string nodes = string.Join(", ", status.Nodes.Select(node => $"{node.Id} (pid {node.Pid}, {node.Url})"));
        tell($"started {nodes}");
        tell($"{status.Leader} is the leader in term {status.Term}; {DemoPublisher.ProducerCount} producers publish "
            + $"{DemoPublisher.MessageCount} messages");
    }

    private async Task KillLeaderAsync(WiberClient client, CancellationToken cancellationToken)
    {
        ClusterStatus status = await ClusterControl.WaitForLeaderAsync(client, LeaderTimeout, cancellationToken);
        _killed = Config.FindNode(status.Leader ?? "")
            ?? throw new CommandException(
                ExitCode.NoLeader, "the cluster had no leader when the demo tried to kill it; run the demo again");
        NodeProcess process = cluster.ProcessOf(_killed);
        int? pid = process.GetState().Pid;
        await _failover.KillAsync(() => process.KillAsync(cancellationToken));
        tell($"killed the leader {_killed.Id} (kill -9, pid {pid}) after half of the messages were acknowledged");
    }

    private async Task<IReadOnlyList<string>> VerifyAsync(
        DemoPublisher publisher, NodeConfig earlyNode, IReadOnlyList<ReadMessage> early, CancellationToken cancellationToken)
    {
        var findings = new List<string>(DemoVerifier.Verify(publisher.Acknowledged, early).Select(
            finding => $"{earlyNode.Id} before the restart: {finding}"));
        IReadOnlyList<ReadMessage>? first = null;
        foreach (NodeConfig node in Config.Nodes)
        {
            IReadOnlyList<ReadMessage> read = await ReadAsync(node, publisher, cancellationToken);
            findings.AddRange(DemoVerifier.Verify(publisher.Acknowledged, read).Select(finding => $"{node.Id}: {finding}"));
            first ??= read;
            findings.AddRange(DemoVerifier.Compare(Config.Nodes[0].Id, first, node.Id, read).Select(finding => $"{finding}"));
        }

        if (_failover.Elapsed is null)
        {
            findings.Add("no message was sent and acknowledged after the kill, so the failover was not measured");
        }

        return findings;
    }

    private static Task<IReadOnlyList<ReadMessage>> ReadAsync(
        NodeConfig node, DemoPublisher publisher, CancellationToken cancellationToken) =>
        NodeReader.ReadAllAsync(node, Topic, publisher.Acknowledged.Count, cancellationToken);
}

/// <summary>
/// Three nodes on free ports with a temporary directory of their own, all of which go away when it is disposed.
/// </summary>
internal sealed class DemoCluster : IAsyncDisposable
{
    private const int NodeCount = 3;

    private static readonly NodeProcessOptions ProcessOptions = new() { StopTimeout = TimeSpan.FromSeconds(3) };

    private readonly bool _isKept;
    private readonly string _directory;

    /// <param name="isKept">True to leave the directory.</param>
    public DemoCluster(bool isKept)
    {
        _isKept = isKept;
        _directory = Directory.CreateTempSubdirectory("wiber-demo-").FullName;
        Config = new ClusterConfig(
            "demo", Path.Combine(_directory, "cluster.toml"), "data", new RaftOptions(), FreePorts.PickNodes(NodeCount));
        Config.Save();
    }

    public ClusterConfig Config { get; }

    /// <summary>Starts all nodes.</summary>
    /// <exception cref="NodeStartException">One of them does not run.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StartedNode> started = await new ClusterControl(Config).StartAsync(cancellationToken);
        if (started.FirstOrDefault(node => node.Error is not null) is { } failed)
        {
            throw failed.Error!;
        }
    }

    public NodeProcess ProcessOf(NodeConfig node) => new(Config, node, ProcessOptions);

    /// <summary>Stops the nodes, which must not outlive the demo however it ends, and deletes their files.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Config.Nodes.Select(node => ProcessOf(node).StopAsync(CancellationToken.None)));
        if (!_isKept)
        {
            SharedFile.DeleteFolder(_directory);
        }
    }
}

/// <summary>What a demo verified, as lines of text.</summary>
internal static class DemoText
{
    private const int FindingsShownMax = 20;

    public static IEnumerable<string> Of(DemoDocument demo, Palette palette) =>
        demo.Passed ? Passed(demo, palette) : Failed(demo, palette);

    private static IEnumerable<string> Passed(DemoDocument demo, Palette palette)
    {
        yield return $"""

            verified on every node, after the leader was killed during publishing:
              all {demo.AcknowledgedCount} acknowledged messages are present exactly once, and there are no others
              each message is at its acknowledged offset; offsets run from 0 to {demo.AcknowledgedCount - 1} without gaps
              each message has the payload and ID that were sent
              the messages of each of the {demo.ProducerCount} producers are in the order they were sent
              all nodes have the same content: log index {demo.LogIndex}, hash {demo.LogHash}
            """;
        yield return $"{palette.Apply(Tone.Good, "PASSED")} in {demo.DurationMs / 1000:0.0} s: {demo.MessagesPerSecond:0} msg/s, "
            + $"failover {demo.FailoverMs:0} ms, catch-up {demo.CatchUpMs:0} ms";
    }

    private static IEnumerable<string> Failed(DemoDocument demo, Palette palette)
    {
        yield return "";
        foreach (string finding in demo.Findings.Take(FindingsShownMax))
        {
            yield return "  " + finding;
        }

        if (demo.Findings.Count > FindingsShownMax)
        {
            yield return $"  and {demo.Findings.Count - FindingsShownMax} more";
        }

        yield return $"{palette.Apply(Tone.Bad, "FAILED")}: {demo.Findings.Count} differences between the acknowledged "
            + "and the stored messages";
    }
}
