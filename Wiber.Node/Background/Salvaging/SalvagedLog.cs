using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Salvaging;

/// <summary>Finds the intact records of a log. Unlike recovery, it continues after corruption.</summary>
internal sealed class SalvagedLog(CancellationToken cancellationToken) : IDisposable
{
    private readonly List<IDiskFile> _files = [];
    private readonly List<SalvagedRecord> _records = [];

    /// <summary>The intact records, in log order.</summary>
    public IReadOnlyList<SalvagedRecord> Records => _records;

    /// <summary>The last intact record header.</summary>
    public LogRecordHeader Newest { get; private set; }

    /// <summary>The last entry that the log had; null if its end is unreadable or missing.</summary>
    public LogIndex? End { get; private set; }

    /// <summary>The last membership in the log; unknown if its record is corrupt, and null if there is none.</summary>
    public Membership? Membership { get; private set; }

    /// <param name="disk">A data folder.</param>
    /// <param name="end">The last entry, if it is known.</param>
    public void ScanSegments(IDisk disk, LogIndex? end)
    {
        var segments = new List<(LogIndex First, IDiskFile File)>();
        foreach (string name in disk.List(StorageLayout.LogFolder).Order(StringComparer.Ordinal))
        {
            if (StorageLayout.TryReadSegmentName(name, out LogIndex first))
            {
                IDiskFile file = Open(disk, StorageLayout.SegmentPath(first));
                if (BeginsLog(file))
                {
                    segments.Clear();
                }

                segments.Add((first, file));
            }
        }

        LogIndex limit = end ?? new LogIndex(ulong.MaxValue);
        for (int i = 0; i < segments.Count; i++)
        {
            // Records past the start of the next segment were truncated.
            LogIndex last = i + 1 < segments.Count ? LogIndex.Min(limit, segments[i + 1].First.Previous) : limit;
            End = Scan(segments[i].File, SegmentHeader.Bytes, segments[i].First, last);
        }

        End = end ?? (End < CommitMark.Read(disk, diskNumber: null) ? null : End);
    }

    /// <summary>
    /// Scans the log frames, which start at a position. Frame headers keep the alignment, and are skipped like corruption.
    /// </summary>
    public void ScanBackup(IDisk disk, string path, long position, BackupManifest manifest)
    {
        End = new LogIndex(manifest.LastIndex);
        Scan(Open(disk, path), position, new LogIndex(manifest.PreviousIndex).Next, End.Value);
    }

    /// <summary>Whether every entry from one up to, but not including, another is intact.</summary>
    public bool IsIntact(LogIndex from, LogIndex end) => (ulong)(CountBefore(end) - CountBefore(from)) == end - from;

    public void Dispose() => _files.ForEach(file => file.Dispose());

    private static bool BeginsLog(IDiskFile file)
    {
        Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
        try
        {
            return SegmentHeader.Read("", header[..file.Read(header, 0)]).BeginsLog;
        }
        catch (StorageException)
        {
            // The records have their own checksums.
            return false;
        }
    }

    private IDiskFile Open(IDisk disk, string path)
    {
        _files.Add(disk.Open(path));
        return _files[^1];
    }

    /// <summary>Returns the last entry of the file, or null if that is unknown.</summary>
    private LogIndex? Scan(IDiskFile file, long position, LogIndex next, LogIndex last)
    {
        var window = new FileWindow(file);
        foreach (ScannedRecord record in new RecordScan(window, PeerProtocol.Group) { Last = last }.From(position, next, Newest))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (record.IsIntact)
            {
                _records.Add(new SalvagedRecord(record.Header.Index, file, record.Position, record.Bytes));
            }

            (Newest, next, position) = (record.Header, record.Header.Index.Next, record.End);
        }

        // The active segment has unused space. One without any was truncated, or sealed for a successor.
        return position >= file.Length || (next <= last && !window.HasOnlyZerosFrom(position)) ? null : next.Previous;
    }

    private int CountBefore(LogIndex index)
    {
        int found = _records.BinarySearch(default(SalvagedRecord) with { Index = index }, SalvagedRecord.ByIndex);
        return found < 0 ? ~found : found;
    }
}

/// <summary>The position of an intact log record.</summary>
internal readonly record struct SalvagedRecord(LogIndex Index, IDiskFile File, long Position, int Bytes)
{
    public static readonly Comparer<SalvagedRecord> ByIndex = Comparer<SalvagedRecord>.Create((x, y) => x.Index.CompareTo(y.Index));

    public LogEntry Read()
    {
        byte[] record = new byte[Bytes];
        File.Read(record, Position);
        return LogEntry.Read(record, out LogEntry? entry) > 0
            ? entry!
            : throw new BackupException($"log entry {Index} became unreadable during the salvage; start the salvage again");
    }
}
