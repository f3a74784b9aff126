namespace Wiber.Node.Replica;

/// <summary>A lock that never blocks: the first caller does the work, and repeats it if others have asked meanwhile.</summary>
internal sealed class WorkTurn
{
    private const int Free = 0;
    private const int Taken = 1;
    private const int AskedFor = 2;

    private int _state;

    /// <summary>Call it after queuing work. Returns true if the caller has the turn, and must do the work.</summary>
    public bool Ask() => Interlocked.Exchange(ref _state, AskedFor) == Free;

    /// <summary>Call it before taking work. A later <see cref="Ask"/> makes <see cref="TryEnd"/> fail.</summary>
    public void Begin() => Interlocked.Exchange(ref _state, Taken);

    /// <summary>Releases the turn. Returns false if there is more work, and the caller must begin again.</summary>
    public bool TryEnd() => Interlocked.CompareExchange(ref _state, Free, Taken) == Taken;

    /// <summary>Releases the turn although work remains. The caller must have another thread ask for it.</summary>
    public void Release() => Volatile.Write(ref _state, Free);
}
