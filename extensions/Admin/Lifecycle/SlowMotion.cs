using Wiber.Admin.Configuration;
using Wiber.Client.Configuration;
using Wiber.Platform;
using Wiber.Platform.Processes;

namespace Wiber.Admin.Lifecycle;

/// <summary>The Raft timers of a cluster that people watch.</summary>
internal static class SlowMotion
{
    /// <summary>Ten times the defaults. The quorum check is longer still, which leaves time to write to a stale leader.</summary>
    private static readonly RaftOptions Timers = new()
    {
        ElectionTimeoutMsMin = 3_000,
        ElectionTimeoutMsMax = 6_000,
        HeartbeatMs = 1_000,
        QuorumCheckMs = 30_000,
    };

    /// <summary>Writes the timers to the file of a new cluster, unless it has them.</summary>
    /// <exception cref="SetupException">The cluster exists, or has nodes on other hosts.</exception>
    public static void Apply(ClusterConfig config)
    {
        if (config.Raft == Timers)
        {
            return;
        }

        if (config.Id is not null || config.Nodes.Any(node => Directory.Exists(node.DataDirectory)) || !LocalCluster.IsStopped(config))
        {
            throw SetupException.InvalidInput(
                $"slow motion applies only to a new cluster on this machine, and {config.FilePath} defines another; "
                + "create a cluster in an empty directory");
        }

        ClusterConfigEditor.SetRaft(config.FilePath, Timers);
    }
}
