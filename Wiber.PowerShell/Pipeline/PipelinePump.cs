using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Wiber.Client.Consuming;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Lets a thread wait for asynchronous work and meanwhile do what that work asks of it. A cmdlet may write only on the thread
/// of its pipeline; what other threads have to tell is posted here and written by that thread as it comes.
/// </summary>
/// <param name="cancel">Asks the work to end, if this thread cannot go on.</param>
internal sealed class PipelinePump(Action cancel) : IDisposable
{
    /// <summary>What is posted and not yet done; more than that is not worth telling.</summary>
    private const int PostedMax = 1_000;

    private readonly ConcurrentQueue<Action> _posted = new();
    private readonly AutoResetEvent _wake = new(initialState: false);
    private int _postedCount;

    /// <summary>Asks the pipeline's thread to do something, by any thread. Left out if a thousand things wait already.</summary>
    public void Post(Action action)
    {
        if (Interlocked.Increment(ref _postedCount) > PostedMax)
        {
            Interlocked.Decrement(ref _postedCount);
            return;
        }

        _posted.Enqueue(action);
        Wake();
    }

    /// <summary>Does what was posted.</summary>
    public void Drain()
    {
        while (_posted.TryDequeue(out Action? action))
        {
            Interlocked.Decrement(ref _postedCount);
            action();
        }
    }

    /// <summary>Waits for work and gives its result; what it throws comes out here.</summary>
    public T Await<T>(ValueTask<T> work) => work.IsCompleted ? work.GetAwaiter().GetResult() : Await(work.AsTask());

    /// <inheritdoc cref="Await{T}(ValueTask{T})"/>
    public T Await<T>(Task<T> work)
    {
        try
        {
            Await((Task)work);
        }
        catch when (work is { IsCompletedSuccessfully: true, Result: GroupConsumer unclaimed })
        {
            // The pipeline stopped while writing, so the caller never receives the consumer, which would stay in its group.
            Task.Run(() => unclaimed.CloseAsync(RequestLimits.WaitMax).AsTask()).GetAwaiter().GetResult();
            throw;
        }

        return work.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Await{T}(ValueTask{T})"/>
    public void Await(Task work)
    {
        if (!work.IsCompleted)
        {
            work.ContinueWith(
                _ => Wake(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }

        try
        {
            while (!work.IsCompleted)
            {
                Drain();
                _wake.WaitOne();
            }

            Drain();
        }
        catch
        {
            // The pipeline stops while writing. The work must not go on behind its back.
            cancel();
            ((IAsyncResult)work).AsyncWaitHandle.WaitOne();
            throw;
        }

        work.GetAwaiter().GetResult();
    }

    public void Dispose() => _wake.Dispose();

    private void Wake()
    {
        try
        {
            _wake.Set();
        }
        catch (ObjectDisposedException)
        {
            // The cmdlet has ended, and nobody waits any more for what a late answer has to tell.
        }
    }
}

/// <summary>
/// Ends a sequence that would go on for ever: when nothing came for so long, or when there is nothing left to come.
/// </summary>
internal static class IdleEnd
{
    private static readonly TimeSpan LookIntervalMin = TimeSpan.FromMilliseconds(100);

    /// <summary>The interval grows with the wait, because the requests share a slow link with the download that causes it.</summary>
    private static readonly TimeSpan LookIntervalMax = TimeSpan.FromSeconds(1);

    /// <summary>Goes through a sequence until it is idle.</summary>
    /// <param name="open">Begins the sequence; its token ends a wait for the next.</param>
    /// <param name="idleMax">How long to wait for the next; null without limit.</param>
    /// <param name="isEnd">Asked while nothing arrives, once <paramref name="idleMax"/> has passed.</param>
    /// <param name="cancellationToken">Ends it, as an error.</param>
    public static async IAsyncEnumerable<T> ReadAsync<T>(
        Func<CancellationToken, IAsyncEnumerable<T>> open,
        TimeSpan? idleMax,
        Func<CancellationToken, Task<bool>>? isEnd,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        await using IAsyncEnumerator<T> items = open(ending.Token).GetAsyncEnumerator(ending.Token);
        while (true)
        {
            ValueTask<bool> next = items.MoveNextAsync();
            bool isThere = next.IsCompletedSuccessfully
                ? await next.ConfigureAwait(false)
                : await WaitAsync(next.AsTask(), idleMax, isEnd, ending, cancellationToken).ConfigureAwait(false);
            if (!isThere)
            {
                yield break;
            }

            yield return items.Current;
        }
    }

    private static async Task<bool> WaitAsync(
        Task<bool> next,
        TimeSpan? idleMax,
        Func<CancellationToken, Task<bool>>? isEnd,
        CancellationTokenSource ending,
        CancellationToken cancellationToken)
    {
        long start = Stopwatch.GetTimestamp();
        while (!next.IsCompleted)
        {
            TimeSpan idle = Stopwatch.GetElapsedTime(start);
            var interval = TimeSpan.FromTicks(Math.Clamp(idle.Ticks, LookIntervalMin.Ticks, LookIntervalMax.Ticks));
            TimeSpan wait = idleMax > idle ? idleMax.Value - idle : interval;
            using var tick = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            Task first = await Task.WhenAny(next, Task.Delay(wait, tick.Token)).ConfigureAwait(false);
            await tick.CancelAsync().ConfigureAwait(false);
            if (first == next || cancellationToken.IsCancellationRequested)
            {
                break;
            }

            bool isDue = idleMax is null ? isEnd is not null : Stopwatch.GetElapsedTime(start) >= idleMax;
            if (isDue && await IsEndAsync(next, isEnd, ending, cancellationToken).ConfigureAwait(false))
            {
                await ending.CancelAsync().ConfigureAwait(false);
            }
        }

        try
        {
            // What came at the last moment is not lost; what would come behind it is asked for in vain.
            return await next.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <summary>Asks whether there is nothing left to come; if that fails, the sequence has ended before it is told.</summary>
    private static async Task<bool> IsEndAsync(
        Task<bool> next,
        Func<CancellationToken, Task<bool>>? isEnd,
        CancellationTokenSource ending,
        CancellationToken cancellationToken)
    {
        using var asking = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            // An item that arrives meanwhile must not wait for the result.
            Task<bool> result = isEnd?.Invoke(asking.Token) ?? Task.FromResult(true);
            if (await Task.WhenAny(result, next).ConfigureAwait(false) == result)
            {
                return await result.ConfigureAwait(false) && !next.IsCompleted;
            }

            await asking.CancelAsync().ConfigureAwait(false);
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return false;
        }
        catch
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await Task.WhenAny(next).ConfigureAwait(false);
            throw;
        }
    }
}
