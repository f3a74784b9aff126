using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Client.Problems;

/// <summary>Checks that the nodes keep up with the writes.</summary>
internal sealed class LagCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    /// <summary>The limit on committed entries that a node has not applied.</summary>
    private const long LagMax = 1_000;

    /// <summary>A few large entries on a slow link are a lag too.</summary>
    private const long LagMsMax = 10_000;

    /// <summary>A median commit latency above this means that writes queue.</summary>
    private const double CommitMsMax = 3_000;

    public IEnumerable<ClusterFinding> Run()
    {
        long end = cluster.Responses.Count == 0 ? 0 : cluster.Responses.Max(node => node.CommitIndex);
        NodeStatus[] behind = [.. cluster.Responses.Where(node =>
            end - node.AppliedIndex > LagMax || (end > node.AppliedIndex && CatchUpOf(node) is { RemainingMs: null or > LagMsMax }))];
        foreach (NodeStatus node in behind)
        {
            yield return ClusterFinding.Warning(
                "Lag",
                node.Node,
                $"{end - node.AppliedIndex} committed entries behind{(CatchUpOf(node) is { } catchUp ? $"; {catchUp}" : "")}",
                $"The node catches up automatically; if it makes no progress: {advice.ShowLog(node.Node)}");
        }

        if (cluster.Responses.FirstOrDefault(node => node.CommitLatency is { P50Ms: > CommitMsMax })
            is { CommitLatency: { } latency } leader)
        {
            yield return ClusterFinding.Warning(
                "Lag",
                leader.Node,
                $"writes take {Quantity.RoughTime((long)latency.P50Ms)} to commit, because the links between the nodes or the disks are saturated",
                "Publish less, or provide faster links or disks.");
        }
        else if (behind.Length == 0 && cluster.Responses.Count > 0)
        {
            yield return ClusterFinding.Ok("Lag", cluster.Name, "no node is lagging");
        }
    }

    private CatchUpStatus? CatchUpOf(NodeStatus node) => cluster.Status.Nodes.FirstOrDefault(each => each.Id == node.Node)?.CatchUp;
}
