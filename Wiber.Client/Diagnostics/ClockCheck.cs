using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics;

/// <summary>Checks the nodes' clocks. A wrong clock affects only timestamps.</summary>
internal sealed class ClockCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    private const long UsPerMs = 1_000;

    /// <summary>A larger offset is shown in seconds or larger units.</summary>
    private const long RoughMsMin = 10_000;

    public IEnumerable<ClusterFinding> Run()
    {
        NodeStatus[] known = cluster.Responses.Where(node => node.Clock is not null).ToArray();
        NodeStatus[] wrong = known.Where(node => node.Clock!.InBound == false).ToArray();
        if (ClusterCheck.FindClusterTimeError([.. known.Select(node => (node.Clock!.InBound, node.Clock.OffsetUs))]) is { } errorUs)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                $"cluster time is {Distance(errorUs, "ahead of", "behind")} most wall clocks, and so are new timestamps",
                $"If those clocks are correct, stop all nodes and run {advice.StartCluster} to reset cluster time to them.");
            wrong = [];
        }

        foreach (NodeStatus node in wrong)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                node.Node,
                $"the wall clock is {Distance(-node.Clock!.OffsetUs, "ahead of", "behind")} cluster time",
                $"Correct the machine's clock, preferably with NTP; {advice.ShowTime}");
        }

        long aheadMs = known.Select(node => node.Clock!.TimestampsAheadUs).DefaultIfEmpty().Max() / UsPerMs;
        if (aheadMs > 0)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                $"new messages are stamped {Quantity.RoughTime(aheadMs)} ahead of the clock until "
                    + $"{DateTimeOffset.UtcNow.AddMilliseconds(aheadMs):yyyy-MM-dd HH:mm} UTC, because a clock was ahead earlier",
                "No action is needed; the messages still expire by their true age.");
        }

        foreach (NodeStatus node in known.Where(node => node.Clock!.State == "unsynchronized" && cluster.Status.Leader is not null))
        {
            yield return ClusterFinding.Warning(
                "Clock", node.Node, "the clock is not synchronized yet", $"Check again shortly; {advice.ShowTime}");
        }

        if (known.Length > 0 && known.All(node => node.Clock!.InBound == true) && aheadMs == 0)
        {
            yield return ClusterFinding.Ok("Clock", cluster.Name, "all clocks are within the skew limit");
        }
    }

    private static string Distance(long us, string ahead, string behind)
    {
        double ms = Math.Abs(us) / (double)UsPerMs;
        string text = ms < RoughMsMin
            ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.#} ms")
            : Quantity.RoughTime((long)ms);
        return $"{text} {(us > 0 ? ahead : behind)}";
    }
}
