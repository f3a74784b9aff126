using Wiber.Node.Raft;

namespace Wiber.Node.Storage.Repair;

/// <summary>Finds the first gap of one segment.</summary>
internal sealed class GapSearch
{
    private readonly string _name;
    private readonly TolerantFile _file;
    private readonly SegmentHeader _header;
    private readonly FileWindow _window;
    private readonly bool _isHeaderCorrupt;

    public GapSearch(string name, TolerantFile file, SegmentHeader header)
    {
        (_name, _file, _header, _window) = (name, file, header, new FileWindow(file));
        _isHeaderCorrupt = !_window.At(0, SegmentHeader.Bytes).Span.StartsWith(header.ToBytes());
        Walk = new SegmentWalk(header, _window);
    }

    /// <summary>After a search, it is at the end of the intact records.</summary>
    public SegmentWalk Walk { get; }

    /// <summary>Searches a segment whose last entry is known.</summary>
    /// <exception cref="StorageException">The segment has intact records of another log.</exception>
    public LogGap? Find(GapEnd end)
    {
        WalkTo(end.Index);
        if (_isHeaderCorrupt || Walk.Last.Index < end.Index)
        {
            return Describe(FindAnchor(end.Index) ?? end);
        }

        if (end.Checksum is { } checksum && checksum != Walk.Last.Checksum)
        {
            throw StorageException.Corrupt($"{_name}: corrupt: the log does not continue after its last entry, {Walk.Last}");
        }

        return end.Position is null && _file.Length > Walk.Position ? Describe(end) : null;
    }

    /// <summary>Searches the last segment of a closed log. A torn write without intact records is not a gap.</summary>
    /// <param name="required">The last entry that is known to have been synced.</param>
    /// <exception cref="StorageException">The segment has intact records of another log.</exception>
    public LogGap? FindInLast(GapEnd required)
    {
        WalkTo(LogIndex.MaxValue);
        bool lacksRequired = required.Index > Walk.Last.Index;
        if (!_isHeaderCorrupt && !lacksRequired && !ScanRest(LogIndex.MaxValue).Any(record => record.IsIntact) && !_file.HasFailed)
        {
            return null;
        }

        return Describe(FindAnchor(LogIndex.MaxValue)
            ?? (ScanRest(LogIndex.MaxValue).FirstOrDefault() is { Link: var only } ? new GapEnd(only.Index, only.Checksum)
                : lacksRequired ? required
                : new GapEnd(Walk.Last.Index, Walk.Last.Checksum)));
    }

    private void WalkTo(LogIndex last)
    {
        while (!_isHeaderCorrupt && Walk.Last.Index < last && Walk.Next())
        {
        }

        if (Walk.IsForeign)
        {
            throw StorageException.Corrupt(DescribeCause());
        }
    }

    private IEnumerable<ScannedRecord> ScanRest(LogIndex last) =>
        new RecordScan(_window, _header.Group) { Last = last }.From(Walk.Position, Walk.Last.Index.Next);

    /// <summary>The first intact header after the gap has the checksum of the gap's last entry.</summary>
    private GapEnd? FindAnchor(LogIndex last) =>
        ScanRest(last).FirstOrDefault(record => record.Mark is not null && (_isHeaderCorrupt || record.Position > Walk.Position))
            is { Header: var next, Mark: { } mark, Position: var position }
            ? new GapEnd(next.Index.Previous, next.Chain, Walk.Write + mark.WritesAfter(Walk.Write), position)
            : null;

    private LogGap Describe(GapEnd end) => new(_header, Walk.Position, Walk.Last, Walk.Write, end, DescribeCause())
    {
        IsHeaderCorrupt = _isHeaderCorrupt,
        IsUnreadable = _file.HasFailed,
    };

    private string DescribeCause() => _file.HasFailed ? $"{_name}: an I/O error prevents reading it after byte {Walk.Position}"
        : _isHeaderCorrupt ? $"{_name}: corrupt at byte 0: the segment header is invalid"
        : Walk.Fault.Length == 0 ? $"{_name}: corrupt at byte {Walk.Position}: data follows the last entry"
        : $"{_name}: corrupt at byte {Walk.Position}: entry {Walk.Last.Index.Next} was expected, but {Walk.Fault}";
}
