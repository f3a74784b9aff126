namespace Wiber.Node.Broker.StateStore.Checksums;

/// <summary>
/// The checksum that each page of an open file had when this process last wrote or read it. A page's own checksum cannot show that
/// it is an older version, and the pages in the write-ahead log have none. Thread-safe.
/// </summary>
/// <param name="first">The position of the first page.</param>
/// <param name="stride">The distance between two pages.</param>
/// <param name="unread">The number of pages that the file already has.</param>
internal sealed class KnownPages(int first, int stride, int unread)
{
    private const long Unread = -1;

    /// <summary>A gap that a partial checkpoint has left, or a page whose write has failed.</summary>
    private const long Undefined = -2;

    private readonly List<long> _checksums = [.. Enumerable.Repeat(Unread, unread)];

    public int Count
    {
        get
        {
            lock (_checksums)
            {
                return _checksums.Count;
            }
        }
    }

    /// <summary>The least length of the file.</summary>
    public long Bytes => Count is > 0 and var count ? PositionOf(count - 1) + PageChecksum.PageBytes : 0;

    public long PositionOf(int index) => first + ((long)index * stride);

    /// <summary>The index of the page that contains a position; null in a header.</summary>
    public int? IndexOf(long position) =>
        position >= first && (position - first) % stride < PageChecksum.PageBytes ? (int)((position - first) / stride) : null;

    public bool IsDefined(int index) => Find(index) != Undefined;

    public bool IsUnread(int index) => Find(index) == Unread;

    /// <summary>Compares the checksum of a page that was read, or remembers it if none is known.</summary>
    public bool Matches(int index, uint checksum)
    {
        lock (_checksums)
        {
            if (Find(index) < 0)
            {
                Record(index, checksum);
            }

            return _checksums[index] == checksum;
        }
    }

    /// <summary>Records a write. The checksum is null if the page was not written completely.</summary>
    public void Record(int index, uint? checksum)
    {
        lock (_checksums)
        {
            while (checksum is not null && _checksums.Count <= index)
            {
                _checksums.Add(Undefined);
            }

            if (index < _checksums.Count)
            {
                _checksums[index] = checksum ?? Undefined;
            }
        }
    }

    public void Truncate(long bytes)
    {
        lock (_checksums)
        {
            while (Bytes > bytes)
            {
                _checksums.RemoveAt(_checksums.Count - 1);
            }
        }
    }

    private long Find(int index)
    {
        lock (_checksums)
        {
            return index < _checksums.Count ? _checksums[index] : Undefined;
        }
    }
}
