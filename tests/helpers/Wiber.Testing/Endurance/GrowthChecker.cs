namespace Wiber.Testing.Endurance;

/// <summary>Checks that memory, open files and disk use are bounded, and no higher in the last third than in the first.</summary>
public sealed class GrowthChecker(EnduranceHistory history)
{
    /// <summary>The topic without retention, which may make the disk grow.</summary>
    public const string KeptTopic = "shop.kept";

    /// <summary>The host whose node is not restarted after the first round of events.</summary>
    public const string LongLivedHost = "host1";

    /// <summary>In a shorter run, retention has not reached a steady state within the first third.</summary>
    public static readonly TimeSpan ShortestRun = TimeSpan.FromMinutes(12);

    private const long MiB = 1 << 20;
    private const long BytesPerKeptMessage = 400;
    private const double GrowthMax = 1.25;
    private const double CreepShareMax = 0.03;

    /// <summary>In a shorter run, a node is still warming up in the second third.</summary>
    private static readonly TimeSpan ShortestRunForCreep = TimeSpan.FromMinutes(50);

    public bool JudgesGrowth => history.EndedMs - history.BeganMs >= ShortestRun.TotalMilliseconds;

    public IEnumerable<string> FindInMemory() => Find(Observed.Memory, ceiling: 1024 * MiB, noise: 32 * MiB).Concat(FindCreep());

    public IEnumerable<string> FindInFiles() => Find(Observed.Files, ceiling: 1_000, noise: 20);

    public IEnumerable<string> FindOnDisk()
    {
        long kept = history.AckedIn(KeptTopic).Count * BytesPerKeptMessage;
        return Find(Observed.Disk, ceiling: (64 * MiB) + kept, noise: (4 * MiB) + kept);
    }

    /// <summary>Returns the samples of <see cref="LongLivedHost"/> in MiB, for each third of the run that has any.</summary>
    public double[][] SplitIntoThirds(Observed kind) =>
    [
        .. history[kind].Where(sample => sample.Client == LongLivedHost)
            .GroupBy(sample => 3 * (sample.Ms - history.BeganMs) / (history.EndedMs - history.BeganMs + 1))
            .OrderBy(third => third.Key)
            .Select(third => third.Select(sample => (double)sample.Number / MiB).ToArray()),
    ];

    /// <summary>
    /// Peaks vary too much to show a slow leak, but medians do not. The kernel can reclaim mapped files at any time, which would hide a
    /// leak in the RSS, so the RSS only scales the limit.
    /// </summary>
    private IEnumerable<string> FindCreep()
    {
        if (history.EndedMs - history.BeganMs < ShortestRunForCreep.TotalMilliseconds
            || MediansOf(Observed.Memory) is not [var resident, _, _])
        {
            yield break;
        }

        if (MediansOf(Observed.AnonymousMemory) is not [var first, var second, var last])
        {
            yield return $"{LongLivedHost} lacks samples of its anonymous memory";
        }
        else if (last - Math.Max(first, second) > CreepShareMax * resident)
        {
            yield return $"{LongLivedHost} keeps growing: its anonymous memory by thirds is {first:0.0}, {second:0.0} and {last:0.0} MiB";
        }
    }

    private double[] MediansOf(Observed kind) => Array.ConvertAll(SplitIntoThirds(kind), third => third.Median());

    private IEnumerable<string> Find(Observed kind, long ceiling, long noise)
    {
        if (!history[kind].Any())
        {
            yield return $"there is no sample of {kind}";
        }

        long third = (history.EndedMs - history.BeganMs) / 3;
        foreach (IGrouping<string, Observation> series in history[kind].GroupBy(sample => sample.Client))
        {
            Observation peak = series.MaxBy(sample => sample.Number);

            // All nodes store the same data, but a host that was just wiped or added has not yet reached its steady size.
            long? first = (kind == Observed.Disk ? history[kind] : series)
                .Where(sample => sample.Ms < history.BeganMs + third).Max(sample => (long?)sample.Number);
            long? last = series.Where(sample => sample.Ms > history.EndedMs - third).Max(sample => (long?)sample.Number);
            if (peak.Number > ceiling)
            {
                yield return $"{series.Key} reached {peak.Number:N0} {history.At(peak.Ms)}; the limit is {ceiling:N0}";
            }
            else if (JudgesGrowth && last > (first * GrowthMax) + noise)
            {
                yield return $"{series.Key} grew from at most {first:N0} in the first third to {last:N0} in the last";
            }
        }
    }
}
