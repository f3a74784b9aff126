using Wiber.Client.Configuration;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>
/// Wires the vote guard, repair, scrub, bootstrap and retirement of a serving node. The daemon and the simulator share it, and supply
/// only the disk, the network, the clock and the threads.
/// </summary>
internal sealed class RecoveryServices<TStore>(RecoveryPorts ports, NodeData<TStore> data, long electionMs)
    where TStore : IBrokerStore
{
    private readonly RecoveryParts _parts = ports.CreateParts(data.Options);
    private volatile RecoveryJob? _job;

    public RepairHistory Repairs => _parts.Repairs;

    public Retirement Retirement { get; } = new(ports.Disk);

    public VoteGuard Votes { get; } = new(data.State, data.Uncertain, electionMs);

    /// <inheritdoc cref="Node.Raft.RaftOptions.VoteLimit"/>
    public VoteLimit LimitVotes(ReplicaStatus status) => Votes.GetLimit(status.KnowsCommitIndex);

    /// <summary>Makes a retired or outvoted node unhealthy.</summary>
    public ReplicaOptions WithHealth(ReplicaOptions options, DigestJob digests) => options with
    {
        IsRetired = () => Retirement.IsRetired,
        IsDiverged = () => digests.IsDiverged,
        IsDisputed = () => digests.IsDisputed,
    };

    public ArchiverParts CreateArchiverParts() => new(data.Broker, data.Store, data.Log, data.Archive, data.Checkpoint, ports.Logger)
    {
        OnRepaired = Repairs.Record,
        StartSearch = () => _job?.StartSearch() ?? (_ => []),
    };

    /// <summary>Schedules the repair and the scrub, and returns the job that also responds to the other nodes.</summary>
    public RecoveryJob AddJobs(
        AddBlockingJob add, Func<ReplicaStatus> status, Archiver archiver, DigestJob digests, SnapshotSource snapshots, Action<int> scrubState)
    {
        var self = new NodeId(data.Options.NodeId.Value, data.Log.Recovered.Disk);
        var recovery = new RecoveryJob(_parts, new ServingParts(self, data.Log, data.Broker, Votes, archiver, digests, snapshots, status));
        _job = recovery;
        data.Log.OnSuspect = add(recovery);
        add(new ScrubJob(ports.Disk, data.Log, data.Archive, scrubState, Repairs, ports.Logger));
        return recovery;
    }

    public Founder CreateFounder(FounderParts parts, Func<bool> isDataMissing) => new(
        parts,
        new FoundingRule(parts.Cluster, parts.Self, isRestored: data.State.RestoredTo > LogIndex.Zero) { IsDataMissing = isDataMissing },
        ports.Logger);
}

/// <summary>Schedules a job that blocks, and returns the action that starts its next round early.</summary>
internal delegate Action AddBlockingJob(IJob job);

/// <summary>The I/O of a recovery, whether the node's files are open or closed.</summary>
/// <param name="Disk">The claimed folder.</param>
/// <param name="Ask">Sends requests to the other nodes.</param>
/// <param name="Nodes">The nodes of cluster.toml, whose disks and roles it does not specify.</param>
/// <param name="CalendarMs">Dates the repairs.</param>
/// <param name="Logger">The node's log.</param>
internal sealed record RecoveryPorts(OwnedDisk Disk, AskPeers Ask, Func<IEnumerable<NodeConfig>> Nodes, Func<long> CalendarMs, ILogger Logger)
{
    /// <summary>The members that the process knew before it closed its files.</summary>
    public Membership LastMembers { get; init; } = Membership.Unknown;

    public RecoveryParts CreateParts(LogStoreOptions options) => new(Disk, options, Ask, new RepairHistory(Disk, CalendarMs), Logger)
    {
        Contacts = () => LastMembers.Members.Concat(
            Nodes().Select(each => new Member(new NodeId(each.Id), MemberRole.Voter, each.Host, each.Port, each.PeerPort))),
    };
}
