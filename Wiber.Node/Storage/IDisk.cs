namespace Wiber.Node.Storage;

/// <summary>
/// The folder of one node and the few things storage does with it, so that tests can put a disk under it that loses power. Paths
/// are relative to the folder, with '/' between parts; "" is the folder itself. Names are durable only after
/// <see cref="SyncFolder"/>, contents only after <see cref="IDiskFile.Sync"/>. Every member throws
/// <see cref="DiskFullException"/> when there is no room and <see cref="StorageException"/> on any other failure.
/// </summary>
internal interface IDisk
{
    /// <summary>What the folder is called in messages to people.</summary>
    public string Root { get; }

    /// <summary>The names of the files in a folder, in no order.</summary>
    public IReadOnlyList<string> List(string folder);

    /// <summary>Like <see cref="List"/>, but a missing folder is empty.</summary>
    public IReadOnlyList<string> ListIfPresent(string folder)
    {
        try
        {
            return List(folder);
        }
        catch (StorageException exception) when (exception.InnerException is DirectoryNotFoundException)
        {
            return [];
        }
    }

    public bool Exists(string path);

    /// <summary>Makes a folder below the root unless it is there.</summary>
    public void CreateFolder(string path);

    /// <summary>
    /// Creates a file of this length that reads as zeros; what was there under the name is replaced. It has its space from the
    /// start where the file system can do that, else from <see cref="IDiskFile.Reserve"/> on.
    /// </summary>
    public IDiskFile Create(string path, long bytes);

    /// <summary>Opens a file that exists, to read and write.</summary>
    public IDiskFile Open(string path);

    /// <summary>
    /// Renames atomically; what was there under the new name is replaced. Open files stay open.
    /// </summary>
    public void Rename(string from, string to);

    public void Delete(string path);

    /// <summary>Deletes a file, but fails immediately where <see cref="Delete"/> waits for another program to close it.</summary>
    public void DeleteWithoutWaiting(string path) => Delete(path);

    /// <summary>Makes creations, renames and deletions in the folder durable.</summary>
    public void SyncFolder(string folder);
}

/// <summary>
/// An open file. Reads may run at the same time as everything else; a read after <see cref="IDisposable.Dispose"/> throws
/// <see cref="ObjectDisposedException"/>.
/// </summary>
internal interface IDiskFile : IDisposable
{
    /// <summary>A large file is synced in steps of this size. Syncing it at once would delay the log's syncs on the same disk.</summary>
    public const int SyncStepBytes = 4 * 1024 * 1024;

    /// <summary>The length in bytes.</summary>
    public long Length { get; }

    /// <summary>
    /// Makes sure that there is room for what will be written to this place, where nothing may lie yet that counts. Nothing happens
    /// if the file has its space already; else zeros are written.
    /// </summary>
    /// <exception cref="DiskFullException">There is no room.</exception>
    public void Reserve(long position, long bytes);

    /// <summary>Writes the buffers one after the other from this position on.</summary>
    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position);

    /// <summary>
    /// Fills the buffer from this position on. Returns the bytes read: fewer than asked for only at the end of the file.
    /// </summary>
    public int Read(Span<byte> buffer, long position);

    /// <summary>
    /// A position behind which there are only zeros, as near to the last other byte as the system knows. To be asked before
    /// anything is read: space that was never written and was read counts as written.
    /// </summary>
    public long FindUsedEnd() => Length;

    /// <summary>
    /// Says that a stretch, which is on the disk, is not likely to be read soon: the system need not keep it in memory.
    /// </summary>
    public void Forget(long position, long bytes)
    {
        // Most disks keep nothing.
    }

    /// <summary>Cuts the file to this length and gives the rest of its space back.</summary>
    public void Shrink(long bytes);

    /// <summary>
    /// Returns once everything written before is on the disk. After a failure nothing is known, and it must not be tried again.
    /// </summary>
    public void Sync();
}

/// <summary>There is no room on the disk. The operation can be retried when space is available.</summary>
internal sealed class DiskFullException(string message, Exception? inner = null)
    : StorageException(message, inner!), IDiskFullError
{
    public bool IsDenied { get; init; }
}

/// <summary>An exception that means a lack of disk space.</summary>
internal interface IDiskFullError
{
    /// <summary>Whether the space ledger denied the space, and not the file system.</summary>
    public bool IsDenied => false;
}

/// <summary>
/// A file could not be created, opened, read, renamed or deleted, for example because a virus scanner has locked it. No stored data has
/// changed, so the operation can be retried.
/// </summary>
internal sealed class FileAccessException(string message, Exception? inner = null)
    : StorageException(message, inner!);

/// <summary>
/// The disk failed, or holds something it should not. The message names the file and what to know about it; the node stops.
/// </summary>
internal class StorageException : Exception
{
    public StorageException(string message)
        : base(message)
    {
    }

    public StorageException(string message, Exception inner)
        : base(message, inner)
    {
    }

    /// <summary>Whether a file is corrupt or missing that only the other nodes can repair.</summary>
    public bool IsCorruption { get; private init; }

    /// <summary>Whether a read failed. The data may be intact, so read it again before you treat it as corrupt.</summary>
    public bool IsUnreadable { get; private init; }

    public static StorageException Corrupt(string message, Exception? inner = null) => new(message, inner!) { IsCorruption = true };

    public static StorageException Unreadable(string message, Exception? inner = null) =>
        new(message, inner!) { IsCorruption = true, IsUnreadable = true };
}
