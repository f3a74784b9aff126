using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Limits;

/// <summary>
/// Shares a memory limit between tokens. One token may use all of it. Memory cannot be taken back from a slow reader, so at the limit
/// a token below its equal share still gets more, and the others get none until the total is below the limit again. Thread-safe.
/// </summary>
internal sealed class FairMemory(long max)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _held = [];

    public ResourceLimit Total { get; } = new(max);

    /// <summary>Whether a token may read more. A caller without a token has no share.</summary>
    public bool HasRoom(string? owner) => Total.Used < Total.Max || (owner is not null && IsBelowShare(owner)) || Total.HasRoom();

    /// <summary>Counts memory, or returns it if the amount is negative.</summary>
    public void Take(string? owner, long bytes)
    {
        Total.Take(bytes);
        if (owner is not null && bytes != 0)
        {
            lock (_gate)
            {
                if ((_held[owner] = _held.GetValueOrDefault(owner) + bytes) == 0)
                {
                    _held.Remove(owner);
                }
            }
        }
    }

    public MemoryUse Hold(string? owner, long bytes)
    {
        Take(owner, bytes);
        return new MemoryUse(this, owner, bytes);
    }

    private bool IsBelowShare(string owner)
    {
        lock (_gate)
        {
            return !_held.TryGetValue(owner, out long held) || held < Total.Max / _held.Count;
        }
    }
}

/// <summary>Memory that a token holds until this is disposed.</summary>
internal readonly struct MemoryUse(FairMemory memory, string? owner, long bytes) : IDisposable
{
    public void Dispose() => memory.Take(owner, -bytes);
}
