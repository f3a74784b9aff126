using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// On the leader, raises the <see cref="ClusterVersion"/>. It raises it to <see cref="ClusterVersion.Baseline"/> at once, because an
/// older peer is rejected. A later version needs every member to announce it: one that is down may return with release 0.8.0.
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
        _ => ClusterVersion.Baseline,
    };

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        IntervalMs = broker.ClusterVersion < ClusterVersion.Newest ? ActiveIntervalMs : IdleIntervalMs;
        int version = allowedVersion();
        if (status().Role != Role.Leader || version <= broker.ClusterVersion)
        {
            yield break;
        }

        // The command is idempotent, so the next round can repeat it after a failure.
        var batch = ProposalBatch.Of(new RaiseVersion(version, broker.RestoredTo));
        yield return batch;
        if (batch.Results is [{ Outcome.Status: ApplyStatus.VersionRaised }])
        {
            logger.LogInformation(
                "VERSION -> raised the cluster version to {Version}; nodes that do not support it cannot join", version);
        }
    }
}
