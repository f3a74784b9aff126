using Wiber.Client.Api;

namespace Wiber.Client.Reading;

/// <summary>Schedules the consecutive fetches of one read in a <see cref="FetchPool"/>. Not thread-safe.</summary>
internal sealed class PooledRead(FetchPool pool, WaitedRead read)
{
    /// <summary>The shared poll is only a hint. A fetch also notices other changes, such as a restore of the cluster.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    // Null before the first page, and during a backlog.
    private WaitedRead? _end;

    // Whether the last fetch waited and found nothing. Until then, the caller needs an empty page to save its position or end a stall.
    private bool _isIdle;

    /// <summary>The timestamp up to which the shared poll has confirmed that the read was only idle.</summary>
    public long IdleUntil { get; private set; }

    /// <summary>Returns the next page. An idle read may wait for up to <see cref="IdleMax"/> instead of <paramref name="wait"/>.</summary>
    /// <param name="wait">How long to wait for messages.</param>
    /// <param name="fetch">Fetches the page, and lets the node wait for the given time.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public async Task<FetchAnswer> FetchAsync(TimeSpan wait, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        try
        {
            FetchAnswer page = await ScheduleAsync(wait, fetch, cancellationToken).ConfigureAwait(false);
            _end = page.Complete is false ? null : read with { Cursor = page.Cursor };
            _isIdle = wait > TimeSpan.Zero && page.Messages.Count == 0;
            return page;
        }
        catch (WiberApiException error)
        {
            _end = error.Code == WiberErrorCodes.UnknownTopic ? read : _end;
            _isIdle = false;
            throw;
        }
    }

    private async Task<FetchAnswer> ScheduleAsync(TimeSpan wait, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        if (wait > TimeSpan.Zero && pool.TryBeginLongPoll(isActive: !_isIdle))
        {
            try
            {
                return await fetch(wait).ConfigureAwait(false);
            }
            finally
            {
                pool.EndLongPoll();
            }
        }

        WaitedRead? end = wait > TimeSpan.Zero ? _end : null;
        long start = pool.Time.GetTimestamp();
        if (end is not null && !await TryShareAsync(end, _isIdle ? IdleMax : wait, cancellationToken).ConfigureAwait(false))
        {
            return await fetch(wait).ConfigureAwait(false);
        }

        FetchAnswer page = await pool.FetchInTurnAsync(() => fetch(TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        if (end is { CorrelationId: not null } && page.Cursor == end.Cursor && pool.Time.GetElapsedTime(start) < wait)
        {
            // A reply in an open transaction is reported as ready until the transaction ends.
            await Task.Delay(Consuming.RequestLimits.RetryPause, pool.Time, cancellationToken).ConfigureAwait(false);
        }

        return page;
    }

    private async Task<bool> TryShareAsync(WaitedRead end, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            return await pool.Shared.TryWaitAsync(end, timeout, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            IdleUntil = pool.Shared.LastSuccess;
        }
    }
}
