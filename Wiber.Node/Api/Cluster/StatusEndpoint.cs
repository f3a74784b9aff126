using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Json;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Health;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>GET /v1/status</c>: what this node is and knows. Answered from memory, without asking anyone.</summary>
internal sealed class StatusEndpoint(
    NodeId self, ClusterConfig clusterConfig, MessageBroker broker, ReplicaLoop loop, Leadership leadership,
    NodeAddresses addresses, PeerNetwork network, ClockSynchronizer clocks, NodeSecurity security, UsageMeter usageMeter,
    RetiredPeers retiredPeers, NodeHealth health, JobRunner jobs, InjectedFaults faults, StorageStatusReader storageStatus,
    FaultTable faultTable, WorkStatusReader workStatus, RaftEventRecord raftEvents)
{
    private readonly long _started = Stopwatch.GetTimestamp();

    public Task HandleAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        NodeStatus status = workStatus.AddTo(storageStatus.AddTo(Describe(), caller), caller);
        return JsonAnswer.WriteAsync(context.Response, status, WiberJsonContext.Default.NodeStatus);
    }

    private NodeStatus Describe()
    {
        RollingHash applied = broker.Applied;
        long appliedIndex = (long)applied.Index.Value;
        ReplicaStatus status = loop.Status;
        PeerStatus[] peers = [.. status.Membership.Members.Where(each => each.Id != self).Select(peer => DescribePeer(peer, status))];
        ClusterMember[] retired = retiredPeers.List(status.Membership, Environment.TickCount64);
        WonElection? lastWon = loop.ReplicaCounters.LastWon;
        WonElection? election = status.Role == Role.Leader && lastWon?.Term == status.Term ? lastWon : null;
        return new NodeStatus
        {
            Cluster = clusterConfig.Name,
            Node = self.Value,
            Role = RoleText.Of(status, self),
            Term = (long)status.Term.Value,
            Leader = status.Leader?.Value,
            LeaderUrl = leadership.ClientUri(status.Leader) is { } leader ? new Uri(JsonText.BaseAddress(leader)) : null,
            CommitIndex = Math.Max((long)status.CommitIndex.Value, appliedIndex),
            AppliedIndex = appliedIndex,
            LastLogIndex = Math.Max((long)status.LastIndex.Value, appliedIndex),
            AwaitsSnapshot = status.AwaitsSnapshot,
            ReceivedBytesPerSecond = network.Received.Measure(Environment.TickCount64),
            CertificateExpiresAt = security.Tls?.ExpiresAt,
            Health = health.Verdict.Code(),
            CountsAsMargin = health.CountsAsMargin,
            RecoveryWait = health.RecoveryWait(),
            FailingJobs = [.. jobs.FailingJobs],
            LogHash = new LogHash { Index = appliedIndex, Hash = applied.Hash.ToString("x16", CultureInfo.InvariantCulture) },
            Clock = TimeDocument.Summarize(clocks.Status),
            CommitLatency = status.Role == Role.Leader ? DescribeCommitLatency() : null,
            Slowdown = faults.Slowdown,
            ClockSkewMs = faults.ClockSkewMs,
            Faults = faultTable.ListKinds(),
            IsolatedFrom = [.. faults.IsolatedFrom],
            Peers = JsonSerializer.SerializeToElement(peers, InternalJsonContext.Default.PeerStatusArray),
            Members = [.. status.Membership.Members.Select(member => MemberDocument.Of(member, addresses))],
            RetiredMembers = retired is [] ? null : retired,
            Version = ProgramVersion.Text,
            MessageVersion = network.CommonVersion,
            ClusterVersion = broker.ClusterVersion,
            UptimeMs = (long)Stopwatch.GetElapsedTime(_started).TotalMilliseconds,
            ElectedAt = election?.Time,
            ElectionMs = (long?)election?.Duration.TotalMilliseconds,
            Raft = new RaftState(
                status.Role == Role.PreCandidate,
                status.VotedFor?.Value,
                [.. status.LatestTerms.Select(start => new LogTerm((long)start.Term.Value, (long)start.FirstIndex.Value))],
                status.Timer.Ticks * ReplicaLoop.TickMs,
                status.Timer.TimeoutTicks * ReplicaLoop.TickMs,
                status.CatchUpSource,
                raftEvents.LastSequence),
        };
    }

    private CommitLatency? DescribeCommitLatency() => loop.CommitLatency.Recent is not { } recent ? null : new()
    {
        P50Ms = recent.Percentile(0.5).TotalMilliseconds,
        P99Ms = recent.Percentile(0.99).TotalMilliseconds,
        Count = recent.Count,
        WindowMs = CommitLatencyMeter.WindowMs,
    };

    private PeerStatus DescribePeer(Member peer, ReplicaStatus status)
    {
        // On a node that does not lead, this is the default value.
        FollowerStatus follower = status.Followers.FirstOrDefault(each => each.Id == peer.Id);
        return new PeerStatus(
            peer.Id.Value,
            JsonText.BaseAddress(addresses.ClientUri(peer)),
            network.IsConnected(peer.Id),
            network.FindProblem(peer.Id),
            MatchIndex: follower.Id == peer.Id ? (long)follower.Match.Value : null,
            LagBytes: follower.IsLagKnown ? usageMeter.MeasureLag(follower, status.CommitIndex) : null,
            follower.SnapshotBytesSent,
            follower.SnapshotBytesTotal);
    }
}
