namespace Wiber.Node.Broker.Model;

/// <summary>
/// The ranges of calendar time whose occurrences a schedule has published. When calendar time steps back, it tells the occurrences
/// that must not repeat from those that were skipped. Only commands change it.
/// <code>
/// i64 since, u8 count, count * (i64 from, i64 to)
/// </code>
/// </summary>
/// <param name="SinceUs">The start of the current range, which ends at the schedule's next occurrence.</param>
/// <param name="Closed">The other ranges, ordered by their start. They exclude their end, and can overlap.</param>
internal sealed record RunHistory(long SinceUs, (long FromUs, long ToUs)[] Closed)
{
    public const int ClosedMax = 32;

    /// <summary>Of a schedule from before <see cref="ClusterFeature.RunHistories"/>: all earlier occurrences count as published.</summary>
    public static RunHistory Unknown { get; } = new(0, []);

    public bool IsUnknown => SinceUs == 0 && Closed.Length == 0;

    public static RunHistory Read(ref FieldReader reader)
    {
        var history = new RunHistory(reader.ReadInt64(), new (long, long)[reader.ReadByte()]);
        for (int i = 0; i < history.Closed.Length; i++)
        {
            history.Closed[i] = (reader.ReadInt64(), reader.ReadInt64());
        }

        return history;
    }

    /// <summary>Returns the history after a command has set the next occurrence.</summary>
    /// <param name="old">The schedule before the command; null if it is new.</param>
    /// <param name="nextUs">The new next occurrence.</param>
    /// <param name="forgetsLater">Whether the occurrences from there on can be published again.</param>
    public static RunHistory After(StoredSchedule? old, long nextUs, bool forgetsLater)
    {
        if (old is null || (old.NextUs == nextUs && !forgetsLater))
        {
            return old?.History ?? new RunHistory(nextUs, []);
        }

        long limitUs = forgetsLater ? nextUs : long.MaxValue;
        (long FromUs, long ToUs)[] ranges =
        [
            .. old.Published.Select(range => (range.FromUs, ToUs: Math.Min(range.ToUs, limitUs)))
                .Where(range => range.FromUs < range.ToUs)
                .Order(),
        ];

        if (ranges.Length > ClosedMax)
        {
            // Closing a gap can prevent runs but never repeats one. It is the oldest gap, unless the schedule is about to run there.
            int i = nextUs < ranges[1].FromUs ? ranges.Length - 2 : 0;
            ranges = [.. ranges[..i], (ranges[i].FromUs, Math.Max(ranges[i].ToUs, ranges[i + 1].ToUs)), .. ranges[(i + 2)..]];
        }

        return new RunHistory(nextUs, ranges);
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(SinceUs);
        writer.Write((byte)Closed.Length);
        foreach ((long fromUs, long toUs) in Closed)
        {
            writer.Write(fromUs);
            writer.Write(toUs);
        }
    }
}
