using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Consumers;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Leases;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Api;

/// <summary>The parts of a node that its API builds on. An endpoint that needs one or two of them takes just those.</summary>
internal sealed record NodeContext(
    ClusterConfig Cluster,
    NodeConfig Node,
    NodeId Self,
    NodeAddresses Addresses,
    ReplicaLoop Loop,
    Leadership Leadership,
    MessageBroker Broker,
    Applier Applier,
    PeerNetwork Peers,
    GroupSessions GroupSessions,
    ClockSynchronizer Clocks,
    NodeSecurity Security,
    NodeLimits Limits,
    MetricRegistry Metrics,
    BackupSource Backups,
    LiveSettings Settings,
    Action<Exception> OnFatal,
    CancellationToken Stopping)
{
    /// <summary>The end of a log that was restored from a backup and with which no cluster is founded yet; else 0.</summary>
    public LogIndex RestoredTo { get; init; }

    /// <summary>Whether the node stores nothing until there is room on its disk.</summary>
    public required Func<bool> IsDiskFull { get; init; }

    /// <summary>Tracks the free space of the voters' disks.</summary>
    public required DiskWatch Disk { get; init; }

    /// <summary>The data folder.</summary>
    public required OwnedDisk Folder { get; init; }

    /// <summary>Reports the state of the archive.</summary>
    public required Archiver Archiver { get; init; }

    /// <summary>Measures the space that messages take.</summary>
    public required UsageMeter Usage { get; init; }

    /// <summary>Signals that the node receives no new messages.</summary>
    public required StallWatch Stall { get; init; }

    /// <inheritdoc cref="Wiber.Node.Background.Bootstrap.Retirement"/>
    public required Retirement Retirement { get; init; }

    /// <inheritdoc cref="Wiber.Node.Peers.RetiredPeers"/>
    public required RetiredPeers RetiredPeers { get; init; }

    /// <summary>Holds clients until a new cluster has raised its version.</summary>
    public required VersionGate VersionGate { get; init; }

    /// <summary>Whether this node is a usable copy.</summary>
    public HealthVerdict Health => Loop.Status.JudgeHealth(Self, Applier.AppliedIndex, Archiver.Status.LacksRange) switch
    {
        HealthVerdict.Joining when Loop.Status.Leader is null && IsDataMissing() => HealthVerdict.DataMissing,
        not (HealthVerdict.Retired or HealthVerdict.Diverged) when RecoveryWait() is not null => HealthVerdict.Repairing,
        HealthVerdict.Ok when Repairs.IsUnreliable => HealthVerdict.DiskUnreliable,
        var verdict => verdict,
    };

    /// <inheritdoc cref="MarkerJob.IsDataMissing"/>
    public required Func<bool> IsDataMissing { get; init; }

    /// <summary>Returns what the recovery waits for, what is at stake and the remedy; null if it does not wait. For any thread.</summary>
    public Func<string?> RecoveryWait { get; init; } = () => null;

    /// <inheritdoc cref="RepairHistory"/>
    public required RepairHistory Repairs { get; init; }

    /// <inheritdoc cref="Background.Leases.FailingWorkers"/>
    public required FailingWorkers FailingWorkers { get; init; }

    /// <inheritdoc cref="ProgressTable"/>
    public ProgressTable Progress { get; } = new();

    /// <inheritdoc cref="ConsumerWatch"/>
    public required ConsumerWatch Consumers { get; init; }

    public required ExpiryClock ExpiryClock { get; init; }

    /// <inheritdoc cref="GapRiskWatch"/>
    public required GapRiskWatch GapRisks { get; init; }

    /// <inheritdoc cref="SkipWatch"/>
    public required SkipWatch Skips { get; init; }

    public required BackupReports BackupReports { get; init; }

    /// <inheritdoc cref="Storage.DiskDelay"/>
    public required DiskDelay DiskDelay { get; init; }

    /// <inheritdoc cref="StorageThread.FastestWriteMs"/>
    public required Func<long?> FastestWriteMs { get; init; }

    /// <summary>Compares the state with that of the other nodes.</summary>
    public required DigestJob Digests { get; init; }

    /// <summary>Runs the background jobs.</summary>
    public required JobRunner Jobs { get; init; }

    /// <summary>Delivers messages that wait for their time.</summary>
    public required DelayedDelivery Delays { get; init; }

    /// <summary>Who is connected.</summary>
    public ConnectedClients Clients => Admission.Quotas.Clients;

    /// <summary>Authorizes and validates the operations of every protocol.</summary>
    public required AdmissionControl Admission { get; init; }

    /// <summary>Authenticates the clients of every protocol; null if tokens are off.</summary>
    public required Authenticator? Tokens { get; init; }

    /// <summary>Asks the other nodes about their tokens.</summary>
    public required TokenPeers TokenPeers { get; init; }

    /// <summary>Lists and changes tokens.</summary>
    public TokenChanges TokenChanges => field ??= new TokenChanges(this);

    /// <summary>Repairs the log, and supplies entries to other nodes.</summary>
    public required Background.Recovery.RecoveryJob Recovery { get; init; }

    /// <summary>Proposes admitted entries to the log.</summary>
    public required LogProposer Proposer { get; init; }

    /// <summary>Ids for producers of Kafka.</summary>
    public required ProducerIds ProducerIds { get; init; }

    /// <summary>Ids of the other nodes that this one is cut off from.</summary>
    public IReadOnlyList<string> IsolatedFrom => Peers.Isolation.From(
        Cluster.Nodes.Select(each => each.Id)
            .Concat(Peers.Members.Members.Select(member => member.Id.Value))
            .Where(id => id != Self.Value));

    /// <summary>Whether a voter does not count as margin, even if it replicates.</summary>
    public bool IsUnreliable(NodeId voter) => voter == Self
        ? Repairs.IsUnreliable || RecoveryWait() is not null
        : Digests.IsPeerDiverged(voter) || Disk.IsUnreliable(voter);

    /// <summary>Stops the node if what went wrong shows damage in it or on its disk, whatever protocol it shows in.</summary>
    public void StopIfDamaged(Exception exception)
    {
        if (exception is InvariantException or (StorageException and not FileAccessException)
            or BrokerStoreException { IsFileUnavailable: false })
        {
            OnFatal(exception);
        }
    }
}
