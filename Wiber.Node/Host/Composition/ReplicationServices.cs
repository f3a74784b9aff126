using Wiber.Node.Background;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Health;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Host.Composition;

/// <summary>The Raft core and its replica, bootstrap and retirement, and the cluster version.</summary>
internal sealed class ReplicationServices
{
    public const int TickMs = ReplicaLoop.TickMs;

    private const int ProposalTimeoutMs = 5_000;
    private const int HandoverMsMin = 2_000;

    public ReplicationServices(NodeEnvironment env, ClockServices clocks, StorageServices storage, HealthServices health, DelayedDelivery delays)
    {
        (Retirement, Request) = (health.Retirement, new BootstrapRequest(env.Disk));
        Core = new RaftCore(env.Decorate(CreateRaftOptions(env, clocks, storage, health)), env.Decorate(env.Data.State));
        ReplicaOptions options = env.Decorate(CreateReplicaOptions(env, health.Digests, health.Health.Disk));
        var roleChanged = new JobSignal();
        env.Replica.Attach(new Replica.Replica(Core, env.Replica, clocks.Timestamps, options, change =>
        {
            env.Replica.OnRoleChanged(change);
            clocks.Synchronizer.NoteRole(change);
            env.Data.Log.ExpectsReaders = change.Role == Role.Leader;
            delays.Wake();
            roleChanged.Set();
        }));
        AddBootstrap(env, health.Health);
        env.Jobs.Add([new VersionRaiser(env.Data.Broker, env.Replica.GetStatus, () => env.Peers.AllowedVersion, env.Logger)], roleChanged);
    }

    public RaftCore Core { get; }

    public Retirement Retirement { get; }

    public BootstrapRequest Request { get; }

    private static RaftCoreOptions CreateRaftOptions(NodeEnvironment env, ClockServices clocks, StorageServices storage, HealthServices health) => new()
    {
        Group = env.Data.Options.Group,
        Self = env.Data.Self,
        ElectionTimeoutTicksMin = ToTicks(env.Settings.Cluster.Raft.ElectionTimeoutMsMin),
        ElectionTimeoutTicksMax = ToTicks(env.Settings.Cluster.Raft.ElectionTimeoutMsMax),
        HeartbeatTicks = ToTicks(env.Settings.Cluster.Raft.HeartbeatMs),
        QuorumCheckTicks = env.Settings.Cluster.Raft.QuorumCheckMs is { } ms ? ToTicks(ms) : null,
        Random = env.Random,
        Now = clocks.Timestamps.NextTime,
        HasMessagesThrough = storage.Archiving.TryCover,
        VoteLimit = () => health.Votes.GetLimit(env.Replica.GetStatus().KnowsCommitIndex),
    };

    private ReplicaOptions CreateReplicaOptions(NodeEnvironment env, DigestJob digests, DiskWatch disk) => new()
    {
        ProposalTimeoutTicks = ToTicks(ProposalTimeoutMs),
        ProposalTimeoutAfterLossTicks = ToTicks(env.Settings.Cluster.Raft.ElectionTimeoutMsMax),
        HandoverTicks = ToTicks(Math.Max(HandoverMsMin, env.Settings.Cluster.Raft.ElectionTimeoutMsMax)),
        FirstReadId = (ulong)env.Random.NextInt64(),
        ClusterVersion = () => env.Data.Broker.ClusterVersion,
        IsDiskFull = () => env.Replica.IsDiskFull,
        IsStoreSlow = () => disk.IsStoreSlow,
        IsRetired = () => Retirement.IsRetired,
        IsDiverged = () => digests.IsDiverged,
        IsDisputed = () => digests.IsDisputed,
        OnHandover = env.Replica.OnHandover,
        OnEvent = env.Replica.OnEvent,
    };

    private void AddBootstrap(NodeEnvironment env, NodeHealth health)
    {
        (IPeers peers, JobSignal responded) = (env.Peers, new());
        var parts = new FounderParts(env.Settings.Cluster, env.Data.Self, peers.Addresses, Retirement, Request)
        {
            Marker = env.Marker,
            Status = env.Replica.GetStatus,
            TryBring = env.Replica.TryBring,
            Connect = members => peers.Members = members,
            IsConnected = peers.IsConnected,
            TakeFenced = peers.TakeFenced,
            Callers = peers.ListCallers,
            Identify = (peer, onEnd) => peers.Identify(peer, responded.SetAfter(onEnd)),
            Join = (leader, request, onEnd) => peers.Join(leader, request, responded.SetAfter(onEnd)),
        };
        bool isRestored = env.Data.State.RestoredTo > LogIndex.Zero;
        var rule = new FoundingRule(parts.Cluster, parts.Self, isRestored)
        {
            IsDataMissing = health.IsDataMissing,
            IsRequested = () => env.BootstrapsOnStart || Request.IsPending,
        };
        var founder = new Founder(parts, rule, env.Logger);
        peers.Claim = () => founder.Claim;
        env.Jobs.Add([founder], responded);
    }

    private static int ToTicks(int milliseconds) => Math.Max(1, milliseconds / TickMs);
}
