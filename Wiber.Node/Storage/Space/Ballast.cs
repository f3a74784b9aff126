namespace Wiber.Node.Storage.Space;

/// <summary>
/// A file in the node's folder that only occupies space. The reserve protects a node from its producers; a ballast protects it
/// from other programs. It is released in steps, each right before a write, so that a program that keeps filling the disk cannot
/// take it all. Thread-safe.
/// </summary>
internal sealed class Ballast(IDisk disk, string path)
{
    private readonly Lock _gate = new();

    /// <summary>The size of the file; 0 if it does not exist or cannot be opened.</summary>
    public long Bytes
    {
        get
        {
            try
            {
                using IDiskFile? file = disk.Exists(path) ? disk.Open(path) : null;
                return file?.Length ?? 0;
            }
            catch (StorageException)
            {
                return 0;
            }
        }
    }

    /// <summary>Allocates the file again with a larger size, if the disk has the space.</summary>
    public void Grow(long bytes)
    {
        lock (_gate)
        {
            try
            {
                using IDiskFile file = disk.Create(path, bytes);
                file.Reserve(0, bytes);
            }
            catch (StorageException)
            {
                // The file may have its length without its space. The node runs without it until the next attempt.
                TryShrink(0);
            }
        }
    }

    /// <summary>Frees up to a number of bytes, and returns false if it freed none.</summary>
    /// <param name="bytes">The bytes to free.</param>
    /// <param name="keptBytes">The size below which the file does not shrink.</param>
    public bool TryRelease(long bytes, long keptBytes = 0)
    {
        lock (_gate)
        {
            long length = Bytes;
            return length > keptBytes && TryShrink(Math.Max(keptBytes, length - bytes));
        }
    }

    private bool TryShrink(long bytes)
    {
        try
        {
            // Some file systems reuse freed blocks only after a journal commit, which the sync forces.
            using IDiskFile file = disk.Open(path);
            file.Shrink(bytes);
            file.Sync();
            return true;
        }
        catch (StorageException)
        {
            return false;
        }
    }
}
