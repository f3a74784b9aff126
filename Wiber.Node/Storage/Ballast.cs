namespace Wiber.Node.Storage;

/// <summary>
/// A file in the node's folder that only occupies space. The reserve protects a node from its producers; the ballast protects it
/// from other programs. It is released in steps, each right before a failed write is retried, so that a program that keeps
/// filling the disk cannot take it all.
/// </summary>
internal sealed class Ballast(string folder)
{
    public const int FullBytes = 4 * 1024 * 1024;

    /// <summary>A running node keeps this much, because a start writes the pid file and opens the state store.</summary>
    public const int StartBytes = 1024 * 1024;

    private const int StepBytes = 512 * 1024;

    private readonly string _path = Path.Combine(folder, "spare");
    private readonly Lock _gate = new();

    /// <summary>The size of the file; 0 if it does not exist.</summary>
    public long Bytes => new FileInfo(_path) is { Exists: true } file ? file.Length : 0;

    /// <summary>Allocates the file at its full size, if the disk has the space.</summary>
    public void Restore()
    {
        lock (_gate)
        {
            try
            {
                if (Bytes < FullBytes)
                {
                    using PhysicalDiskFile file = PhysicalDiskFile.Create(_path, FullBytes);
                    file.Reserve(0, FullBytes);
                }
            }
            catch (StorageException)
            {
                // The file may have its length without its space. The node runs without it until the next attempt.
                TryShrink(0);
            }
        }
    }

    /// <summary>Frees one step.</summary>
    /// <param name="keptBytes">The size below which the file does not shrink.</param>
    /// <returns>False if nothing was freed.</returns>
    public bool TryRelease(long keptBytes)
    {
        lock (_gate)
        {
            long bytes = Bytes;
            return bytes > keptBytes && TryShrink(Math.Max(keptBytes, bytes - StepBytes));
        }
    }

    private bool TryShrink(long bytes)
    {
        try
        {
            // Some file systems reuse freed blocks only after a journal commit, which the sync forces.
            using PhysicalDiskFile file = PhysicalDiskFile.Open(_path);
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
