namespace Wiber.Node.Storage.Space;

/// <summary>Counts the writers that wait for free disk space. Thread-safe.</summary>
internal sealed class DiskFullState(Action<bool> onChanged)
{
    private int _waiting;

    public bool IsFull => Volatile.Read(ref _waiting) > 0;

    /// <summary>A writer calls this when it starts to wait, and when it resumes.</summary>
    public void Note(bool isFull)
    {
        if (Interlocked.Add(ref _waiting, isFull ? 1 : -1) == (isFull ? 1 : 0))
        {
            onChanged(isFull);
        }
    }
}
