using System.Globalization;
using System.Text;

namespace Wiber.Node.Storage;

/// <summary>
/// The times of a node's last repairs, kept across restarts, so that a disk that keeps needing them is reported. The file has one
/// Unix time in milliseconds per line. An operator deletes it to reset the count. Thread-safe.
/// </summary>
internal sealed class RepairHistory
{
    public const string Path = $"{CorruptFolder.Name}/repairs";
    public const int UnreliableCount = 5;

    private const long WindowMs = 24 * 60 * 60 * 1000;

    /// <summary>One fault often affects several files.</summary>
    private const long IncidentMs = 2_000;

    private readonly IDisk _disk;
    private readonly Func<long> _unixMs;
    private readonly Lock _gate = new();
    private long[] _stored = [];
    private long[] _unsaved = [];
    private volatile long[] _times = [];

    public RepairHistory(IDisk disk, Func<long> unixMs)
    {
        _disk = disk;
        _unixMs = unixMs;
        Refresh();
    }

    /// <summary>Uses neither the disk nor the lock, so that a hanging disk cannot block the status.</summary>
    public bool IsUnreliable => _times is { Length: UnreliableCount } times && times.All(time => IsWithin(time, WindowMs));

    /// <summary>Counts a repair. If the file cannot be written, <see cref="Refresh"/> retries.</summary>
    public void Record()
    {
        lock (_gate)
        {
            if (!_times.Any(time => IsWithin(time, IncidentMs)))
            {
                _unsaved = Latest([.. _unsaved, _unixMs()]);
                Refresh();
            }
        }
    }

    /// <summary>Reads the file again, which an operator may have deleted, and adds the unsaved repairs to it.</summary>
    public void Refresh()
    {
        lock (_gate)
        {
            try
            {
                _stored = Read();
                if (_unsaved.Length > 0)
                {
                    Save(Latest(_stored.Union(_unsaved)));
                }
            }
            catch (StorageException)
            {
                // The count in memory remains valid.
            }

            _times = Latest(_stored.Union(_unsaved));
        }
    }

    private static long[] Latest(IEnumerable<long> times) => [.. times.TakeLast(UnreliableCount)];

    /// <summary>In both directions, so that a time from a clock that was far ahead does not count until the clock reaches it.</summary>
    private bool IsWithin(long time, long distanceMs) => Math.Abs(_unixMs() - time) < distanceMs;

    private long[] Read()
    {
        try
        {
            string text = _disk.Exists(Path) ? Encoding.ASCII.GetString(SmallFile.Read(_disk, Path)) : "";
            return Latest(text.Split('\n', StringSplitOptions.TrimEntries)
                .Select(line => long.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out long time) ? time : -1)
                .Where(time => time >= 0));
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            // The next repair replaces the file.
            return _stored;
        }
    }

    private void Save(long[] times)
    {
        _disk.CreateFolder(CorruptFolder.Name);
        _disk.SyncFolder("");
        SmallFile.Create(_disk, Path, Encoding.ASCII.GetBytes(string.Join('\n', times) + "\n"));
        (_stored, _unsaved) = (times, []);
    }
}
