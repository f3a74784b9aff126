using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// On the leader, raises the <see cref="ClusterVersion"/> as soon as every member has said that it knows the newer one. A member
/// that is away has said nothing: it may come back with an older build.
/// </summary>
internal sealed class VersionRaiser(MessageBroker broker, Func<ReplicaStatus> status, Func<int> allowedVersion, ILogger logger)
    : IBackgroundTask
{
    private const int ActiveIntervalMs = 100;

    /// <summary>At the newest version, a round only keeps the last-success metric current.</summary>
    private const int IdleIntervalMs = 60_000;

    public string Name => "cluster_version";

    public int IntervalMs { get; private set; }

    /// <summary>What a cluster may have whose members all know a <see cref="MessageVersion"/>.</summary>
    public static int AllowedBy(ushort messageVersion) => messageVersion switch
    {
        >= MessageVersion.DeadlineReasons => ClusterVersion.DeadlineReasons,
        >= MessageVersion.JobConditions => ClusterVersion.JobConditions,
        >= MessageVersion.JobRows => ClusterVersion.JobRows,
        >= MessageVersion.JobRecords => ClusterVersion.JobRecords,
        >= MessageVersion.Clocks => ClusterVersion.Clocks,
        >= MessageVersion.Schedules => ClusterVersion.Schedules,
        >= MessageVersion.Conditions => ClusterVersion.Conditions,
        >= MessageVersion.Archive => ClusterVersion.Archive,
        >= MessageVersion.Kafka => ClusterVersion.Kafka,
        _ => ClusterVersion.First,
    };

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        IntervalMs = broker.ClusterVersion < ClusterVersion.Newest ? ActiveIntervalMs : IdleIntervalMs;
        int version = status().Role == Role.Leader ? allowedVersion() : ClusterVersion.First;
        if (version <= broker.ClusterVersion)
        {
            yield break;
        }

        // The command is idempotent, so the next round can repeat it after a failure.
        var batch = ProposalBatch.Of(new RaiseVersion(version, broker.RestoredTo));
        yield return batch;
        if (batch.Results is [{ Outcome.Status: ApplyStatus.VersionRaised }])
        {
            logger.LogInformation(
                "VERSION -> raised the cluster version to {Version}, which all nodes support; "
                + "nodes that run an older version of Wiber cannot join",
                version);
        }
    }
}
