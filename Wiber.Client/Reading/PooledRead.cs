using Wiber.Client.Consuming;

namespace Wiber.Client.Reading;

/// <summary>Schedules the consecutive fetches of one read in a <see cref="FetchPool"/>. Not thread-safe.</summary>
internal sealed class PooledRead(FetchPool pool, WaitedRead read)
{
    /// <summary>The shared poll is only a hint. A fetch also notices other changes, such as a restore of the cluster.</summary>
    public static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan TimerResolution = TimeSpan.FromMilliseconds(1);

    // Null before the first page, and during a backlog.
    private WaitedRead? _end;

    // Whether the last fetch waited and found nothing. Until then, the caller needs an empty page to save its position or end a stall.
    private bool _isIdle;

    // Whether the node holds back messages for sorting. Time releases them, which the shared poll does not report.
    private bool _isHolding;

    /// <summary>The timestamp up to which the shared poll has confirmed that the read was only idle.</summary>
    public long IdleUntil { get; private set; }

    /// <summary>Returns the next page. An idle read may wait for up to <see cref="IdleMax"/> instead of <paramref name="wait"/>.</summary>
    /// <param name="wait">How long to wait for messages.</param>
    /// <param name="fetch">Fetches the page, and lets the node wait for the given time.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    public Task<FetchAnswer> FetchAsync(TimeSpan wait, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken) =>
        FetchNextAsync(wait, isDeadline: false, fetch, cancellationToken);

    /// <summary>Has the result of one long poll, but may call <paramref name="fetch"/> repeatedly, which must continue from its last page.</summary>
    public async Task<FetchAnswer> LongPollAsync(TimeSpan wait, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        long start = pool.Time.GetTimestamp();
        TimeSpan left = wait;
        Task<FetchAnswer> FetchOnceAsync(TimeSpan allowed)
        {
            left = allowed > TimeSpan.Zero ? TimeSpan.Zero : TimeLeft(start, wait);
            return fetch(allowed);
        }

        while (true)
        {
            try
            {
                FetchAnswer page = await FetchNextAsync(left, isDeadline: true, FetchOnceAsync, cancellationToken).ConfigureAwait(false);
                if (left < TimerResolution || page is not { Messages.Count: 0, Complete: not false })
                {
                    return page;
                }
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic && left >= TimerResolution)
            {
                // A long poll also waits for its topic.
            }

            left = TimeLeft(start, wait);
        }
    }

    private async Task<FetchAnswer> FetchNextAsync(
        TimeSpan wait, bool isDeadline, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        try
        {
            FetchAnswer page = await ScheduleAsync(wait, isDeadline, fetch, cancellationToken).ConfigureAwait(false);
            _end = page.Complete is false ? null : read with { Cursor = page.Cursor };
            _isHolding = page.Held > 0;
            _isIdle = wait > TimeSpan.Zero && page.Messages.Count == 0 && !_isHolding;
            return page;
        }
        catch (WiberApiException error)
        {
            // A rejected read stays out of the shared poll, which it would fail for all the others.
            _end = error.Code == WiberErrorCodes.UnknownTopic ? read with { Filter = null } : error.IsTransient ? _end : null;
            (_isIdle, _isHolding) = (false, false);
            throw;
        }
    }

    private async Task<FetchAnswer> ScheduleAsync(
        TimeSpan wait, bool isDeadline, Func<TimeSpan, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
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

        // The shared poll finds a reply only in a specified partition.
        if (end is not null && (_isHolding || end is { CorrelationId: not null, Partition: null }))
        {
            await PaceAsync(start, wait, cancellationToken).ConfigureAwait(false);
        }
        else if (end is not null && !await TryShareAsync(end, wait, isDeadline, cancellationToken).ConfigureAwait(false))
        {
            return await fetch(isDeadline ? TimeLeft(start, wait) : wait).ConfigureAwait(false);
        }

        FetchAnswer page = await pool.FetchInTurnAsync(() => fetch(TimeSpan.Zero), cancellationToken).ConfigureAwait(false);

        // A reply or a filter's match in an open transaction is reported as ready until the transaction ends.
        if (end is not null && page is { Messages.Count: 0, Complete: not false }
            && (end.CorrelationId is null ? end.Filter is not null : page.Cursor == end.Cursor))
        {
            await PaceAsync(start, wait, cancellationToken).ConfigureAwait(false);
        }

        return page;
    }

    private TimeSpan TimeLeft(long start, TimeSpan wait) => TimeSpan.FromTicks(Math.Max(0, (wait - pool.Time.GetElapsedTime(start)).Ticks));

    private Task PaceAsync(long start, TimeSpan wait, CancellationToken cancellationToken) =>
        Task.Delay(TimeLeft(start, wait < RequestLimits.RetryPause ? wait : RequestLimits.RetryPause), pool.Time, cancellationToken);

    private async Task<bool> TryShareAsync(WaitedRead end, TimeSpan wait, bool isDeadline, CancellationToken cancellationToken)
    {
        // The shared poll applies its timeout only when a response arrives.
        using var deadline = new CancellationTokenSource(isDeadline ? wait : Timeout.InfiniteTimeSpan, pool.Time);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, cancellationToken);
        try
        {
            return await pool.Shared.TryWaitAsync(end, _isIdle ? IdleMax : wait, waiting.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (waiting.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return true;
        }
        finally
        {
            IdleUntil = pool.Shared.LastSuccess;
        }
    }
}
