using System.Diagnostics;
using Wiber.Node.Metrics;

namespace Wiber.Node.Storage;

/// <summary>Passes everything on to another disk and counts writes and syncs, so that the code that decides need not.</summary>
internal sealed class MeteredDisk(IDisk disk, StorageCounters counters) : IDisk
{
    public string Root => disk.Root;

    /// <summary>
    /// Whether the node's folder is being set up. What is in a new file is synced before it gets its name, and names count only
    /// when all are there, so other syncs are left out.
    /// </summary>
    public bool IsSettingUp { get; set; }

    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    public bool Exists(string path) => disk.Exists(path);

    public void CreateFolder(string path) => disk.CreateFolder(path);

    public IDiskFile Create(string path, long bytes) => new MeteredFile(null, disk.Create(path, bytes), counters);

    public IDiskFile Open(string path) => new MeteredFile(this, disk.Open(path), counters);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public void DeleteWithoutWaiting(string path) => disk.DeleteWithoutWaiting(path);

    public void SyncFolder(string folder)
    {
        if (IsSettingUp)
        {
            return;
        }

        long start = Stopwatch.GetTimestamp();
        disk.SyncFolder(folder);
        counters.OnSync(start);
    }

    private sealed class MeteredFile(MeteredDisk? openedOn, IDiskFile file, StorageCounters counters) : IDiskFile
    {
        public long Length => file.Length;

        public void Reserve(long position, long bytes) => file.Reserve(position, bytes);

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position)
        {
            file.Write(buffers, position);
            long bytes = 0;
            foreach (ReadOnlyMemory<byte> buffer in buffers)
            {
                bytes += buffer.Length;
            }

            counters.OnWrite(bytes);
        }

        public int Read(Span<byte> buffer, long position) => file.Read(buffer, position);

        public long FindUsedEnd() => file.FindUsedEnd();

        public void Forget(long position, long bytes) => file.Forget(position, bytes);

        public void Shrink(long bytes) => file.Shrink(bytes);

        public void Sync()
        {
            if (openedOn is { IsSettingUp: true })
            {
                return;
            }

            long start = Stopwatch.GetTimestamp();
            file.Sync();
            counters.OnSync(start);
        }

        public void Dispose() => file.Dispose();
    }
}

/// <summary>What the disk was asked to do since the store was opened. Written by the storage thread, read from any.</summary>
internal sealed class StorageCounters
{
    private long _writes;
    private long _syncs;
    private long _bytesWritten;

    /// <summary>Gathered writes.</summary>
    public long Writes => Volatile.Read(ref _writes);

    /// <summary>Syncs of files and folders.</summary>
    public long Syncs => Volatile.Read(ref _syncs);

    /// <summary>How long syncs of files and folders took.</summary>
    public DurationHistogram SyncDurations { get; } = new();

    public long BytesWritten => Volatile.Read(ref _bytesWritten);

    public void OnWrite(long bytes)
    {
        Interlocked.Increment(ref _writes);
        Interlocked.Add(ref _bytesWritten, bytes);
    }

    /// <param name="started">The timestamp of <see cref="Stopwatch"/> at which the sync began.</param>
    public void OnSync(long started)
    {
        SyncDurations.Record(Stopwatch.GetTimestamp() - started);
        Interlocked.Increment(ref _syncs);
    }
}
