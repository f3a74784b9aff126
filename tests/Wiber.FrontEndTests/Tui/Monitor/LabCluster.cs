using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Messages;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Fixtures.Api.OpenApi;
using Wiber.Fixtures.Raft.Harness;
using Wiber.Node.Host;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Tui.Monitor.Actions;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.FrontEndTests.Tui.Monitor;

/// <summary>
/// A monitor of three real Raft cores with the timers of slow motion, on a clock that only <see cref="Wait"/> moves. The events, their
/// log lines and the problems are the product's; the processes, the network and the clock synchronization are made up.
/// </summary>
internal sealed class LabCluster : TimeProvider
{
    private const int TickMs = 100;
    private const int SkewMs = FaultPresets.SkewMinutes * 60_000;

    private readonly RaftGroup _group = RaftGroup.Unfounded(
        3, options => options with { ElectionTimeoutTicksMin = 30, ElectionTimeoutTicksMax = 60, HeartbeatTicks = 10, QuorumCheckTicks = 300 });

    private readonly Dictionary<RaftMember, Observed> _nodes = [];
    private RaftMember? _isolated;
    private RaftMember? _skewed;

    public LabCluster()
    {
        var addresses = new NodeAddresses(new ClusterConfig("demo", "cluster.toml", "data", new(), []));
        foreach (RaftMember member in _group.Members)
        {
            var node = new Observed(new RaftEventRecord(this, TimeSpan.FromSeconds(18)), new RecordedLog());
            var roles = new RoleLog(addresses, member.Id, new PeerContacts(this), node.Record, node.Log);
            member.RoundEnded += (_, ready) =>
            {
                ready.RoleChanges.ToList().ForEach(roles.Write);
                ready.Events.ToList().ForEach(roles.Write);
            };
            _nodes.Add(member, node);
        }

        // A message takes a millisecond, so that the events of an election have an order.
        _group.Delivering += _ => Monitor.After(1);
        _group[1].Do(core => core.Found(RaftGroup.Founders(3)));
        Wait(1);
    }

    public SampleCluster Monitor { get; } = new(asksFirst: false);

    public RaftMember Leader => _group.Leader!;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => Monitor.Now;

    public override long GetTimestamp() => Monitor.Now.Ticks;

    public LabCluster Wait(double seconds)
    {
        for (int tick = 0; tick < seconds * 1_000 / TickMs; tick++)
        {
            Monitor.After(TickMs);
            _group.Tick();
            Poll();
        }

        return this;
    }

    /// <summary>Selects a node, presses a key, and does to the cores what the key does to the processes.</summary>
    public LabCluster Press(int number, char key)
    {
        RaftMember member = _group[number];
        string id = member.Id.Value;
        Monitor.Press((char)('0' + number), key);
        switch (key)
        {
            case 'K':
                member.Crash();
                _group.Members.Where(each => each.IsUp).ToList().ForEach(each => each.Do(core => core.Disconnected(member.Id, 1)));
                return End(member, $"{id} killed", null);
            case 's':
                member.Start(member.Applied);
                return End(member, $"{id} started", null);
            case 'x':
                _group.Isolate(_isolated = member);
                string peers = string.Join(',', ListIsolation(member));
                return End(member, $"{id} is isolated from {peers}", $"ISOLATION -> isolated from {peers}");
            case 'W':
                _skewed = member;
                return End(member, ActionText.OfSkew(id, SkewMs), $"CLOCK SKEW -> {ClockSkew.Describe(SkewMs)}");
            default:
                _group.Heal();
                _isolated = null;
                return End(member, $"{id} is reconnected", "ISOLATION -> healed: not isolated from any peer");
        }
    }

    public LabCluster Send(int number, string text)
    {
        var batch = new MessageBatchWriter();
        batch.Begin("chat");
        Assert.True(batch.TryAdd(new MessageContent { Payload = text }, out _));
        _group[number].Do(core => core.Propose(Proposal.Of(EntryKind.Messages, batch.Body.Span), out _));
        return Wait(0.1);
    }

    private LabCluster End(RaftMember member, string outcome, string? line)
    {
        Monitor.Happen(new MonitorEvent.ActionEnded(member.Id.Value, outcome, false));
        Monitor.Log(member.Id.Value, line is null ? [] : [line]);
        _group.Settle();
        return Wait(0.1);
    }

    private void Poll()
    {
        NodeStatus[] statuses = [.. _group.Members.Where(member => member.IsUp).Select(Describe)];
        foreach ((RaftMember member, Observed node) in _nodes)
        {
            string id = member.Id.Value;
            NodeProcessState process = member.IsUp ? new(NodeRunState.Up, 4_000 + id[1]) : new(NodeRunState.Down, null);
            (RaftEvent[] events, node.Position) = node.Record.Read(node.Position);
            Monitor.Happen(new MonitorEvent.NodePolled(id, process, statuses.FirstOrDefault(each => each.Node == id)));
            Monitor.Happen(new MonitorEvent.RaftEventsRead(events)).Log(id, [.. node.Log.Lines.Select(line => line[$"[{id}] ".Length..])]);
            node.Log.Lines.Clear();
        }

        var cluster = new ClusterStatus
        {
            Cluster = "demo",
            Nodes = [.. Monitor.State.Nodes.Select(node => new ClusterNodeStatus
            {
                Id = node.Id, Url = node.Url.GetLeftPart(UriPartial.Authority), State = node.Answers ? "up" : "down", Member = true,
            })],
        };
        Monitor.Happen(new MonitorEvent.ProblemsFound(new ClusterCheck(cluster, statuses, new MonitorAdvice()).FindProblems()));
    }

    private string[] ListIsolation(RaftMember member) =>
        member == _isolated ? [.. _group.Members.Where(each => each != member).Select(each => each.Id.Value)] : [];

    private NodeStatus Describe(RaftMember member) => new()
    {
        Node = member.Id.Value,
        Role = member.Role == Role.PreCandidate ? "candidate" : member.Role.ToString().ToLowerInvariant(),
        Term = (long)member.Term,
        Leader = member.Core.Leader?.Value,
        CommitIndex = (long)member.Commit,
        AppliedIndex = (long)member.Applied.Value,
        LastLogIndex = (long)member.Last,
        IsolatedFrom = ListIsolation(member),
        ClockSkewMs = member == _skewed ? SkewMs : 0,
        Clock = new ClockSummary
        {
            State = "following", OffsetUs = member == _skewed ? -SkewMs * 1_000 : 0, BoundUs = 120, InBound = member != _skewed,
        },
        Peers = JsonSerializer.SerializeToElement(Array.Empty<int>()),
        Members = [.. _group.Members.Select(each => new ClusterMember { Id = each.Id.Value, Role = "voter", Host = "", Port = 1, PeerPort = 1 })],
        Raft = new RaftState(
            member.Role == Role.PreCandidate,
            member.Core.VotedFor?.Value,
            [.. member.Core.LatestTerms.Select(start => new LogTerm((long)start.Term.Value, (long)start.FirstIndex.Value))],
            member.Core.Timer.Ticks * TickMs,
            member.Core.Timer.TimeoutTicks * TickMs,
            member.Core.CatchUpSource,
            0),
    };

    private sealed record Observed(RaftEventRecord Record, RecordedLog Log)
    {
        public long Position { get; set; }
    }
}
