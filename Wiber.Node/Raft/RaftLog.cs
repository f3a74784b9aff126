namespace Wiber.Node.Raft;

/// <summary>
/// The log as the core sees it: the term of every entry, and the newest entries themselves. Older entries lie on disk only and
/// are asked for with
/// <see cref="LoadRequest"/>.
/// </summary>
internal sealed class RaftLog
{
    private const int LatestTermsMax = 32;

    private readonly long _tailBytesMax;
    private readonly List<TermStart> _terms;
    private EntryTail _tail;

    public RaftLog(PersistentState state, long tailBytesMax)
    {
        Invariant.Require(state.Last.Index >= state.Previous.Index);
        Invariant.Require((state.Terms.Count == 0) == (state.Last == state.Previous));
        Previous = state.Previous;
        RemovedTerms = state.RemovedTerms;
        LastChecksum = state.Last.Checksum;
        _terms = [.. state.Terms];
        _tail = new EntryTail(state.Last.Index.Next);
        _tailBytesMax = tailBytesMax;
    }

    /// <summary>The last entry that was removed; the log begins behind it.</summary>
    public LogLink Previous { get; private set; }

    /// <summary>The terms of the entries that this node or one of its leaders has removed.</summary>
    public TermHistory RemovedTerms { get; set; }

    public LogIndex PreviousIndex => Previous.Index;

    public LogIndex LastIndex => _tail.Next.Previous;

    public Term LastTerm => _terms.Count == 0 ? Previous.Term : _terms[^1].Term;

    /// <summary>The last terms with their first entries, including removed entries as far as their terms are known without a gap.</summary>
    public IReadOnlyList<TermStart> LatestTerms
    {
        get
        {
            List<TermStart> starts = [.. _terms.TakeLast(LatestTermsMax)];
            LogIndex first = PreviousIndex.Next;
            for (int i = RemovedTerms.Ranges.Count - 1; i >= 0 && starts.Count < LatestTermsMax; i--)
            {
                TermRange removed = RemovedTerms.Ranges[i];
                if (removed.First < first && removed.Last.Next >= first)
                {
                    starts.RemoveRange(0, starts is [var next, ..] && next.Term == removed.Term ? 1 : 0);
                    starts.Insert(0, new TermStart(removed.Term, removed.First));
                    first = removed.First;
                }
            }

            return starts;
        }
    }

    /// <summary>The header checksum of the last entry; the next one is chained to it.</summary>
    public uint LastChecksum { get; private set; }

    /// <summary>The oldest entry in memory, or the next one to come.</summary>
    public LogIndex TailFirst => _tail.First;

    /// <summary>The term of an entry, or nothing if it lies before or behind the log.</summary>
    public Term? TermAt(LogIndex index)
    {
        if (index == PreviousIndex)
        {
            return Previous.Term;
        }

        if (index < PreviousIndex || index > LastIndex)
        {
            return null;
        }

        int low = 0;
        int high = _terms.Count - 1;
        while (low < high)
        {
            int middle = (low + high + 1) / 2;
            if (_terms[middle].FirstIndex <= index)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return _terms[low].Term;
    }

    /// <summary>
    /// The last entry at or before <paramref name="index"/> whose term is not above <paramref name="term"/>: the two logs cannot
    /// agree behind it.
    /// </summary>
    public (LogIndex Index, Term Term) FindAgreement(LogIndex index, Term term)
    {
        LogIndex candidate = LogIndex.Min(index, LastIndex);
        for (int i = _terms.Count - 1; i >= 0 && candidate > PreviousIndex; i--)
        {
            if (_terms[i].FirstIndex > candidate)
            {
                continue;
            }

            if (_terms[i].Term <= term)
            {
                return (candidate, _terms[i].Term);
            }

            candidate = _terms[i].FirstIndex.Previous;
        }

        return (LogIndex.Max(candidate, PreviousIndex), Previous.Term);
    }

    /// <summary>Adds the next entry and checks that it is chained to the one before.</summary>
    public void Append(LogEntry entry)
    {
        Invariant.Require(entry.Index == LastIndex.Next);
        Invariant.Require(entry.Term >= LastTerm);
        Invariant.Require(entry.Header.Chain == LastChecksum, "the entry is not chained to the log's last entry (Log Matching)");
        if (_terms.Count == 0 || entry.Term > _terms[^1].Term)
        {
            _terms.Add(new TermStart(entry.Term, entry.Index));
        }

        _tail.Add(entry);
        LastChecksum = entry.Header.Checksum;
    }

    /// <summary>Removes the entries from <paramref name="from"/> on.</summary>
    /// <param name="from">The first entry to go.</param>
    /// <param name="checksumBefore">The header checksum of the entry before it, as the leader has it; the disk checks it again
    /// when it writes.</param>
    public void TruncateFrom(LogIndex from, uint checksumBefore)
    {
        Invariant.Require(from > PreviousIndex && from <= LastIndex);
        if (from > _tail.First)
        {
            Invariant.Require(
                _tail[from.Previous].Header.Checksum == checksumBefore,
                "logs with the same term at an index differ (Log Matching)");
        }

        _tail.TruncateFrom(from);
        while (_terms.Count > 0 && _terms[^1].FirstIndex >= from)
        {
            _terms.RemoveAt(_terms.Count - 1);
        }

        LastChecksum = checksumBefore;
    }

    /// <summary>Forgets the entries up to a committed one, after they were removed from the disk.</summary>
    public void RemovePrefix(LogLink last)
    {
        Invariant.Require(TermAt(last.Index) == last.Term);
        RemovedTerms = ListTerms(last.Index);
        Evict(last.Index);
        int gone = _terms.FindLastIndex(start => start.FirstIndex <= last.Index);
        if (gone >= 0)
        {
            // The term of the first entry that is left may have begun in front of it.
            Term first = _terms[gone].Term;
            _terms.RemoveRange(0, gone + 1);
            bool goesOn = LastIndex > last.Index && (_terms.Count == 0 || _terms[0].FirstIndex > last.Index.Next);
            if (goesOn)
            {
                _terms.Insert(0, new TermStart(first, last.Index.Next));
            }
        }

        Previous = last;
    }

    /// <summary>Begins anew, empty, behind an entry that another node vouches for.</summary>
    public void Reset(LogLink previous)
    {
        _terms.Clear();
        _tail = new EntryTail(previous.Index.Next);
        Previous = previous;
        LastChecksum = previous.Checksum;
    }

    /// <summary>Removes the entries up to an index from memory.</summary>
    public void Evict(LogIndex through)
    {
        while (_tail.Count > 0 && _tail.First <= through)
        {
            _tail.RemoveFirst();
        }
    }

    /// <summary>The known terms up to a committed entry.</summary>
    public TermHistory ListTerms(LogIndex through) => RemovedTerms.With(_terms, through);

    /// <summary>The header checksum of an entry; null if it is not in memory.</summary>
    public uint? ChecksumAt(LogIndex index) =>
        index == LastIndex ? LastChecksum : IsInTail(index) ? _tail[index].Header.Checksum : null;

    public bool IsInTail(LogIndex index) => index >= _tail.First && index <= LastIndex;

    public LogEntry InTail(LogIndex index) => _tail[index];

    /// <summary>Entries from memory, as many as fit into <paramref name="bytesMax"/>, at least one.</summary>
    public List<LogEntry> TakeFromTail(LogIndex from, LogIndex to, long bytesMax) => _tail.Take(from, to, bytesMax);

    /// <summary>
    /// Lets go of the oldest entries in memory while there are too many, but of none behind <paramref name="settled"/>.
    /// </summary>
    public void TrimTail(LogIndex settled)
    {
        while (_tail.RecordBytes > _tailBytesMax && _tail.Count > 0 && _tail.First <= settled)
        {
            _tail.RemoveFirst();
        }
    }
}

/// <summary>
/// The newest entries of the log, kept in memory without a gap; a ring that grows by doubling and gives up its oldest entries
/// first.
/// </summary>
internal sealed class EntryTail
{
    private LogEntry?[] _ring = new LogEntry?[64];
    private int _start;

    /// <summary>The index of the first entry held, or of the next one to come when empty.</summary>
    public LogIndex First { get; private set; }

    public int Count { get; private set; }

    /// <summary>Record bytes held.</summary>
    public long RecordBytes { get; private set; }

    public EntryTail(LogIndex next) => First = next;

    public LogIndex Next => First + (ulong)Count;

    public LogEntry this[LogIndex index]
    {
        get
        {
            Invariant.Require(index >= First && index < Next);
            return _ring[Slot((int)(index - First))]!;
        }
    }

    public void Add(LogEntry entry)
    {
        Invariant.Require(entry.Index == Next);
        if (Count == _ring.Length)
        {
            Grow();
        }

        _ring[Slot(Count)] = entry;
        Count++;
        RecordBytes += entry.Record.Length;
    }

    /// <summary>Drops the entries from <paramref name="from"/> on; entries before the tail are not its business.</summary>
    public void TruncateFrom(LogIndex from)
    {
        while (Count > 0 && Next > from)
        {
            RecordBytes -= Clear(Count - 1);
            Count--;
        }

        if (Count == 0 && from < First)
        {
            First = from;
        }
    }

    /// <summary>Drops the oldest entry.</summary>
    public LogEntry RemoveFirst()
    {
        Invariant.Require(Count > 0);
        LogEntry first = _ring[_start]!;
        RecordBytes -= Clear(0);
        _start = Slot(1);
        Count--;
        First = First.Next;
        return first;
    }

    /// <summary>Entries from <paramref name="from"/> to the end, as many as fit, at least one.</summary>
    public List<LogEntry> Take(LogIndex from, LogIndex to, long bytesMax)
    {
        var entries = new List<LogEntry>();
        long bytes = 0;
        for (LogIndex index = from; index <= to && index < Next; index = index.Next)
        {
            LogEntry entry = this[index];
            bytes += entry.Record.Length;
            if (entries.Count > 0 && bytes > bytesMax)
            {
                break;
            }

            entries.Add(entry);
        }

        return entries;
    }

    private int Slot(int position) => (_start + position) & (_ring.Length - 1);

    private int Clear(int position)
    {
        int slot = Slot(position);
        int bytes = _ring[slot]!.Record.Length;
        _ring[slot] = null;
        return bytes;
    }

    private void Grow()
    {
        var larger = new LogEntry?[_ring.Length * 2];
        for (int position = 0; position < Count; position++)
        {
            larger[position] = _ring[Slot(position)];
        }

        _ring = larger;
        _start = 0;
    }
}
