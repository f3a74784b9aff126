namespace Wiber.Node.Host;

/// <summary>Whether the node waits for free space on its disk.</summary>
internal sealed class DiskRoom(RoleLog roles)
{
    private int _waiting;

    /// <summary>Whether the node stores nothing until there is room.</summary>
    public bool IsFull => Volatile.Read(ref _waiting) > 0;

    /// <summary>The log or the lookups found the disk full, or have room again.</summary>
    public void Note(bool isFull)
    {
        int waiting = isFull ? Interlocked.Increment(ref _waiting) : Interlocked.Decrement(ref _waiting);
        if (waiting == (isFull ? 1 : 0))
        {
            roles.WriteDiskFull(isFull);
        }
    }
}
