namespace Wiber.Node.Host;

/// <summary>
/// Whether the node waits for room on its disk. A leader that cannot write answers nobody; another one can, so it hands over.
/// </summary>
/// <param name="roles">Tells people.</param>
/// <param name="handOver">Gives leadership away, if this node has it.</param>
internal sealed class DiskRoom(RoleLog roles, Action handOver)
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

        if (isFull)
        {
            handOver();
        }
    }
}
