using Wiber.Node.Storage;

namespace Wiber.UnitTests.Storage;

/// <summary>A disk on which the reads of selected files fail with an I/O error.</summary>
internal sealed class FailingReadsDisk(IDisk disk, Func<string, bool> fails) : IDisk
{
    /// <summary>Whether a write over existing bytes fails too, as it does if it covers only a part of a bad sector.</summary>
    public bool ReadsBeforeWrites { get; init; }

    /// <summary>Whether all writes to opened files fail, even to readable ones.</summary>
    public bool FailsWrites { get; init; }

    public string Root => disk.Root;

    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    public bool Exists(string path) => disk.Exists(path);

    public void CreateFolder(string path) => disk.CreateFolder(path);

    public IDiskFile Create(string path, long bytes) => disk.Create(path, bytes);

    public IDiskFile Open(string path) => new FailingFile(disk.Open(path), () => fails(path), ReadsBeforeWrites, FailsWrites);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public void SyncFolder(string folder) => disk.SyncFolder(folder);

    private sealed class FailingFile(IDiskFile file, Func<bool> fails, bool readsBeforeWrites, bool failsWrites) : IDiskFile
    {
        public long Length => file.Length;

        public int Read(Span<byte> buffer, long position) => fails() ? throw StorageException.Unreadable("EIO") : file.Read(buffer, position);

        public void Reserve(long position, long bytes) => file.Reserve(position, bytes);

        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position)
        {
            if (failsWrites || (readsBeforeWrites && position < Length && fails()))
            {
                throw new StorageException("EIO");
            }

            file.Write(buffers, position);
        }

        public void Shrink(long bytes) => file.Shrink(bytes);

        public void Sync() => file.Sync();

        public void Dispose() => file.Dispose();
    }
}
