using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// The next messages of a topic, as far as a queue needs to know them. It applies only if every range starts at the queue's scan
/// offset, so a scan that is duplicated or follows a lost one changes nothing.
/// <code>
/// i32 topic, i32 sent back,
/// i32 count; per range: i32 partition, i64 from, i64 to
/// i32 count; per run: i32 partition, i64 offset, i32 count, i64 key, i32 KiB
/// details: the gaps, like the ranges; the jobs that were sent back, as in SteerJobs
/// </code>
/// </summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Ranges">The offsets that were scanned, in the order of the partitions.</param>
/// <param name="Runs">The jobs among them, in log order. Other offsets were removed, or sent back to another group.</param>
/// <param name="SentBackCount">The number of jobs that are dead letters sent back to this queue.</param>
internal sealed record JobScan(int Topic, IReadOnlyList<ScannedRange> Ranges, IReadOnlyList<ScannedJobs> Runs, int SentBackCount)
{
    private const int ItemBytesMin = sizeof(int) + (2 * sizeof(long));
    private const int GapsMax = QueueLimits.JobsPerScan + BrokerLimits.PartitionsPerTopic;

    /// <summary>The scanned offsets that have no message.</summary>
    public IReadOnlyList<ScannedRange> Gaps { get; init; } = [];

    /// <summary>Those of <see cref="SentBackCount"/> whose original is known.</summary>
    public IReadOnlyList<SentBackJob> SentBack { get; init; } = [];

    public bool HasDetails => Gaps.Count + SentBack.Count > 0;

    public bool HasDelays => Runs.Any(run => run.DueUs != 0);

    public long JobCount => Runs.Sum(run => (long)run.Count);

    /// <summary>Whether it is within the limits, and the runs of each partition ascend within its range.</summary>
    public bool IsValid
    {
        get
        {
            var left = new Dictionary<int, ScannedRange>(Ranges.Count);
            if (Ranges.Count > BrokerLimits.PartitionsPerTopic
                || JobCount > QueueLimits.JobsPerScan
                || SentBack.Count > Math.Min(SentBackCount, QueueLimits.JobsPerScan)
                || !SentBack.All(job => job.IsValid)
                || Gaps.Count > GapsMax
                || !Ranges.All(range => range.From >= 0 && range.From <= range.To && left.TryAdd(range.Partition, range))
                || !Gaps.All(gap =>
                    left.TryGetValue(gap.Partition, out ScannedRange range) && gap.From >= range.From && gap.To <= range.To))
            {
                return false;
            }

            foreach (ScannedJobs run in Runs)
            {
                if (!left.TryGetValue(run.Partition, out ScannedRange range)
                    || run.Count < 1 || run.Kibibytes < 0 || run.Offset < range.From || run.Offset > range.To - run.Count)
                {
                    return false;
                }

                left[run.Partition] = range with { From = run.Offset + run.Count };
            }

            return true;
        }
    }

    public static JobScan Read(ref FieldReader reader)
    {
        (int topic, int sentBack) = (reader.ReadInt32(), reader.ReadInt32());
        ScannedRange[] ranges = ReadRanges(ref reader, BrokerLimits.PartitionsPerTopic);
        var runs = new ScannedJobs[reader.ReadCount(QueueLimits.JobsPerScan, ItemBytesMin)];
        for (int i = 0; i < runs.Length; i++)
        {
            runs[i] =
                new ScannedJobs(reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt32());
        }

        return new JobScan(topic, ranges, runs, sentBack);
    }

    /// <summary>
    /// Makes this scan depend on the scans in flight before it, with an empty range for each partition that only they cover.
    /// Otherwise it could overtake one that is rejected, and break the order of a key that spans partitions.
    /// </summary>
    /// <param name="applied">The replicated scan offsets.</param>
    /// <param name="expected">The scan offsets after the scans in flight.</param>
    public JobScan After(IReadOnlyList<long> applied, IReadOnlyList<long> expected)
    {
        IEnumerable<ScannedRange> awaited = Enumerable.Range(0, applied.Count)
            .Where(partition => expected[partition] != applied[partition])
            .Select(partition => new ScannedRange(partition, expected[partition], expected[partition]));
        return this with { Ranges = [.. Ranges.UnionBy(awaited, range => range.Partition).OrderBy(range => range.Partition)] };
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(Topic);
        writer.Write(SentBackCount);
        WriteRanges(ref writer, Ranges);
        writer.Write(Runs.Count);
        foreach (ScannedJobs run in Runs)
        {
            writer.Write(run.Partition);
            writer.Write(run.Offset);
            writer.Write(run.Count);
            writer.Write(run.Key);
            writer.Write(run.Kibibytes);
        }
    }

    public JobScan ReadDetails(ref FieldReader reader) =>
        this with { Gaps = ReadRanges(ref reader, GapsMax), SentBack = SentBackJob.ReadAll(ref reader) };

    public void WriteDetails(ref FieldWriter writer)
    {
        WriteRanges(ref writer, Gaps);
        SentBackJob.WriteAll(ref writer, SentBack);
    }

    public JobScan ReadDelays(ref FieldReader reader)
    {
        ScannedJobs[] runs = [.. Runs];
        foreach (ref ScannedJobs run in runs.AsSpan())
        {
            run = run with { DueUs = reader.ReadInt64() };
        }

        return this with { Runs = runs };
    }

    public void WriteDelays(ref FieldWriter writer)
    {
        foreach (ScannedJobs run in Runs)
        {
            writer.Write(run.DueUs);
        }
    }

    private static ScannedRange[] ReadRanges(ref FieldReader reader, int countMax)
    {
        var ranges = new ScannedRange[reader.ReadCount(countMax, ItemBytesMin)];
        for (int i = 0; i < ranges.Length; i++)
        {
            ranges[i] = new ScannedRange(reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
        }

        return ranges;
    }

    private static void WriteRanges(ref FieldWriter writer, IReadOnlyList<ScannedRange> ranges)
    {
        writer.Write(ranges.Count);
        foreach (ScannedRange range in ranges)
        {
            writer.Write(range.Partition);
            writer.Write(range.From);
            writer.Write(range.To);
        }
    }
}

/// <summary>The offsets of a partition from <paramref name="From"/> up to, but not including, <paramref name="To"/>.</summary>
internal readonly record struct ScannedRange(int Partition, long From, long To);

/// <summary>Jobs at consecutive offsets that have the same key and size; see <see cref="JobState"/>.</summary>
internal readonly record struct ScannedJobs(int Partition, long Offset, int Count, long Key, int Kibibytes)
{
    /// <summary>The calendar time at which delayed jobs are due, or 0.</summary>
    public long DueUs { get; init; }
}
