using System.Globalization;
using Wiber.Client.Diagnostics;
using Wiber.Protocol.Text;

namespace Wiber.Client.Problems;

/// <summary>Checks the nodes' clocks, and reports what a wrong clock still affects.</summary>
internal sealed class ClockCheck(ClusterSurvey cluster, IClusterAdvice advice)
{
    private const long UsPerMs = 1_000;

    /// <summary>Timestamps that are ahead lose a tenth of the elapsed time.</summary>
    private const int CatchUpFactor = 10;

    /// <summary>A larger offset is shown in seconds or larger units.</summary>
    private const long RoughMsMin = 10_000;

    private const long AgreementUsMax = 1_000_000;

    /// <summary>Whether a clock's offset is close enough to that of a wrong cluster time to have the same cause.</summary>
    public static bool Agrees(long offsetUs, long errorUs) => Math.Abs(offsetUs - errorUs) <= Math.Min(Math.Abs(errorUs) / 2, AgreementUsMax);

    public IEnumerable<ClusterFinding> Run()
    {
        NodeStatus[] known = cluster.Responses.Where(node => node.Clock is not null).ToArray();
        long aheadMs = known.Select(node => node.Clock!.TimestampsAheadUs).DefaultIfEmpty().Max() / UsPerMs;
        long? clusterErrorUs = ClusterCheck.FindClusterTimeError([.. known.Select(node => (node.Clock!.InBound, node.Clock.OffsetUs))]);
        if (clusterErrorUs is { } errorUs)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                $"cluster time is {Distance(errorUs, "ahead of", "behind")} most wall clocks{(aheadMs == 0 ? ", and so are new timestamps" : "")}",
                "Schedules and delayed messages do not follow cluster time, but retention and reads by time do. "
                    + $"If those clocks are correct, stop all nodes, and start them to reset cluster time to them: {advice.StartCluster}");
        }

        // If cluster time is wrong, the outliers are the clocks that differ from the majority, even those that match cluster time.
        string reference = clusterErrorUs is null ? "cluster time" : "most wall clocks";
        foreach (NodeStatus node in known.Where(node => node.Clock!.InBound is { } isInBound
            && !(clusterErrorUs is { } us ? Agrees(node.Clock.OffsetUs, us) : isInBound)))
        {
            yield return ClusterFinding.Warning(
                "Clock",
                node.Node,
                $"the wall clock is {Distance(node.Clock!.WallAheadUs + (clusterErrorUs ?? 0), "ahead of", "behind")} {reference}",
                $"Correct the machine's clock, preferably with NTP; {advice.ShowTime}");
        }

        if (aheadMs > 0)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                $"new messages are stamped {Quantity.RoughTime(aheadMs)} ahead of the clock until "
                    + $"{DateTimeOffset.UtcNow.AddMilliseconds(aheadMs * CatchUpFactor):yyyy-MM-dd HH:mm} UTC, "
                    + "because a clock was ahead earlier, or is behind now",
                $"Check the date on the nodes. If it is correct, run `{advice.RewindTimestamps}`. "
                    + "Until then, reads by time are off, and backoffs take 11% longer. "
                    + "Delayed messages and jobs from the time when the clock was ahead are late: cancel them, and publish them again.");
        }

        if (known.Max(node => node.DelaysLateMs) is { } lateMs)
        {
            yield return ClusterFinding.Warning(
                "Clock",
                cluster.Name,
                "the clocks were set back, so delayed messages or jobs that were published while they were ahead are "
                    + $"{Quantity.RoughTime(lateMs)} late",
                $"Check the due times of postponed jobs and in topic {PlannedDelivery.WaitingTopic}. Retry a late job to run it now; "
                    + "cancel a late message, and publish it again.");
        }

        foreach (NodeStatus node in known.Where(node => node.Clock!.State == "unsynchronized" && cluster.Status.Leader is not null))
        {
            yield return ClusterFinding.Warning(
                "Clock", node.Node, "the clock is not synchronized yet", $"Check again shortly; {advice.ShowTime}");
        }

        if (known.Length > 0 && known.All(node => node is { Clock.InBound: true, DelaysLateMs: null }) && aheadMs == 0)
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
