namespace Wiber.Node.Jobs;

/// <summary>
/// Whether this node has learned that it was removed or replaced. That affects only its clients: Raft keeps running, so a node that
/// is added again, or was misinformed, recovers as soon as a leader replicates to it.
/// </summary>
internal sealed class Retirement
{
    // Never disposed: sessions may still hold the token, and a source without a timer owns no resources.
    private volatile CancellationTokenSource _retired = new();

    public bool IsRetired => _retired.IsCancellationRequested;

    /// <summary>Canceled when the node retires. After <see cref="End"/>, this property returns a new token.</summary>
    public CancellationToken Token => _retired.Token;

    public void Begin() => _ = _retired.CancelAsync();

    public void End()
    {
        if (IsRetired)
        {
            _retired = new CancellationTokenSource();
        }
    }
}
