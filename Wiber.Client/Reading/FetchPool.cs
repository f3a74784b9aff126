namespace Wiber.Client.Reading;

/// <summary>
/// Bounds the connections of a client's waiting reads. A few reads have their own long poll, which saves a round trip. The others
/// wait in the <see cref="SharedPoll"/>, and then take turns to fetch. Thread-safe.
/// </summary>
internal sealed class FetchPool(SharedPoll shared, TimeProvider time)
{
    public const int LongPollsMax = 16;
    public const int FetchesMax = 16;

    /// <summary>A fetch that keeps retrying must not block the other partitions.</summary>
    public static readonly TimeSpan TurnMax = TimeSpan.FromSeconds(1);

    // Reads queue here and not for a connection, where the wait would count toward their deadline and shrink their pages.
    private readonly SemaphoreSlim _turns = new(FetchesMax);
    private int _longPolls;

    public SharedPoll Shared => shared;

    public TimeProvider Time => time;

    /// <summary>Limits the attempts of fetches that do not wait, including those that have outlasted their turn.</summary>
    public SemaphoreSlim Connections { get; } = new(FetchesMax);

    /// <summary>If the long polls do not suffice for all reads, they are reserved for the active ones.</summary>
    public bool TryBeginLongPoll(bool isActive)
    {
        int others = isActive ? 0 : shared.Count;
        if (Interlocked.Increment(ref _longPolls) + others <= LongPollsMax)
        {
            return true;
        }

        EndLongPoll();
        return false;
    }

    public void EndLongPoll() => Interlocked.Decrement(ref _longPolls);

    public async Task<FetchAnswer> FetchInTurnAsync(Func<Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        Task<FetchAnswer> page;
        await _turns.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            page = fetch();
            await ((Task)page).WaitAsync(TurnMax, time, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            _turns.Release();
        }

        return await page.ConfigureAwait(false);
    }
}
