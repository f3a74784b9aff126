namespace Wiber.Node.Background;

/// <summary>Ages the pools and caches, which would otherwise fill for hours on a lightly loaded node.</summary>
/// <param name="expirations">Each releases the memory that the last period did not need. They can block.</param>
internal sealed class CacheExpiryJob(params Action[] expirations) : IBackgroundTask
{
    private const long PeriodMs = 30_000;

    private long? _dueMs;

    /// <summary>A released metric label.</summary>
    public string Name => "memory_trim";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _dueMs ??= nowMs + PeriodMs;
        if (nowMs >= _dueMs)
        {
            Array.ForEach(expirations, expire => expire());
            _dueMs = nowMs + PeriodMs;
        }

        return [];
    }
}
