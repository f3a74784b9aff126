using System.Globalization;
using Wiber.Client.Api;
using Wiber.Client.Text;

namespace Wiber.Client.Diagnostics;

/// <summary>Checks the nodes' clocks, and reports what a wrong clock still affects.</summary>
internal sealed class ClockCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    private const long UsPerMs = 1_000;

    /// <summary>Timestamps that are ahead lose a tenth of the elapsed time.</summary>
    private const int CatchUpFactor = 10;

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
                "Schedules and delayed messages do not follow cluster time, but retention and reads by time do. "
                    + $"If those clocks are correct, stop all nodes and run {advice.StartCluster} to reset cluster time to them.");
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
                    + $"{DateTimeOffset.UtcNow.AddMilliseconds(aheadMs * CatchUpFactor):yyyy-MM-dd HH:mm} UTC, because a clock was ahead earlier",
                "Until then, reads by time are off, and backoffs take 11% longer. Messages still expire by their true age. "
                    + "Delayed messages that were published while the clock was ahead are late: cancel them, and publish them again.");
        }

        if (known.Max(node => node.DelaysLateMs) is { } lateMs)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                $"the clocks were set back, so delayed messages that were published while they were ahead are {Quantity.RoughTime(lateMs)} late",
                $"Check the due times in topic {PlannedDelivery.WaitingTopic}; cancel the late messages, and publish them again.");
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
