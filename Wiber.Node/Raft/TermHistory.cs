using System.Buffers.Binary;

namespace Wiber.Node.Raft;

/// <summary>
/// The terms of committed entries that the log no longer holds, like Kafka's leader epoch cache. It is immutable, and may have gaps.
/// Each range is encoded as three little-endian u64: the term, the first index and the last index.
/// </summary>
internal sealed class TermHistory
{
    public const int RangeBytes = 3 * sizeof(ulong);
    public const int RangesMax = 1_024;

    public static readonly TermHistory Empty = new([]);

    private TermHistory(TermRange[] ranges) => Ranges = ranges;

    /// <summary>One range for each known term, oldest first.</summary>
    public IReadOnlyList<TermRange> Ranges { get; }

    public int Bytes => Ranges.Count * RangeBytes;

    public static TermHistory Read(ReadOnlySpan<byte> source)
    {
        var ranges = new TermRange[source.Length / RangeBytes];
        for (int i = 0; i < ranges.Length; i++, source = source[RangeBytes..])
        {
            ranges[i] = new TermRange(
                new Term(BinaryPrimitives.ReadUInt64LittleEndian(source)),
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[8..])),
                new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(source[16..])));
        }

        return ranges.Length == 0 ? Empty : new TermHistory(ranges);
    }

    public void Write(Span<byte> target)
    {
        foreach (TermRange range in Ranges)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(target, range.Term.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(target[8..], range.First.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(target[16..], range.Last.Value);
            target = target[RangeBytes..];
        }
    }

    /// <summary>Whether an entry of another term is committed at this index.</summary>
    public bool Contradicts(LogIndex index, Term term) =>
        Ranges.Any(range => range.First <= index && index <= range.Last && range.Term != term);

    /// <summary>The entries of a term are known to be committed up to this one; 0 if the term is unknown.</summary>
    public LogIndex FindLast(Term term) => Ranges.FirstOrDefault(range => range.Term == term).Last;

    /// <summary>The last entry that both histories are known to have; 0 if there is none.</summary>
    public LogIndex FindLastCommon(TermHistory other) => Ranges
        .Join(other.Ranges, own => own.Term, theirs => theirs.Term, (own, theirs) => LogIndex.Min(own.Last, theirs.Last))
        .DefaultIfEmpty()
        .Max();

    public TermHistory With(LogLink committed) =>
        committed.Index == LogIndex.Zero ? this : With([new TermRange(committed.Term, committed.Index, committed.Index)]);

    /// <summary>Adds the terms of a log up to a committed entry.</summary>
    public TermHistory With(IReadOnlyList<TermStart> log, LogIndex through) => With(log
        .TakeWhile(start => start.FirstIndex <= through)
        .Select((start, i) => new TermRange(
            start.Term, start.FirstIndex, i + 1 < log.Count ? LogIndex.Min(through, log[i + 1].FirstIndex.Previous) : through)));

    /// <summary>Terms never decrease within a log, so two ranges of one term also cover the entries between them.</summary>
    public TermHistory With(IEnumerable<TermRange> committed) => new(
    [
        .. Ranges.Concat(committed)
            .GroupBy(range => range.Term)
            .Select(same => new TermRange(same.Key, same.Min(range => range.First), same.Max(range => range.Last)))
            .OrderBy(range => range.Term)
            .TakeLast(RangesMax),
    ]);
}

/// <summary>Consecutive committed entries of one term.</summary>
internal readonly record struct TermRange(Term Term, LogIndex First, LogIndex Last);
