using Microsoft.Extensions.Logging;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway.Live;

/// <summary>
/// Looks at one feed for all pages together: while there are none, only now and then, or not at all, as the feed wants it.
/// </summary>
internal sealed partial class FeedLoop(ILiveFeed feed, ILogger logger, CancellationToken ending)
{
    private readonly Lock _sync = new();
    private readonly HashSet<Outbox> _pages = [];
    private CancellationTokenSource? _running;
    private Task _run = Task.CompletedTask;
    private PeriodicTimer? _timer;
    private byte[]? _newest;

    /// <summary>Begins to look at a feed that remembers what nobody sees.</summary>
    public void Start()
    {
        lock (_sync)
        {
            if (feed.IdleInterval is not null)
            {
                Begin();
            }
        }
    }

    public void Add(Outbox page)
    {
        lock (_sync)
        {
            if (!_pages.Add(page))
            {
                return;
            }

            if (feed.Welcome() is { } welcome)
            {
                page.Replace($"{feed.Name}/welcome", welcome);
            }

            if (_newest is not null)
            {
                page.Replace(feed.Name, _newest);
            }

            if (_running is null)
            {
                Begin();
            }
            else if (_timer is { } timer && timer.Period > feed.Interval)
            {
                // The newest frame of an idle feed is old, so it is replaced at once.
                timer.Period = TimeSpan.FromMilliseconds(1);
            }
        }
    }

    public void Remove(Outbox page)
    {
        CancellationTokenSource? ended = null;
        lock (_sync)
        {
            if (!_pages.Remove(page) || _pages.Count > 0)
            {
                return;
            }

            if (feed.IdleInterval is null)
            {
                // What nobody looks at grows old.
                _newest = null;
                _running?.Cancel();
                (ended, _running) = (_running, null);
            }
            else
            {
                SetPace();
            }
        }

        // Waits for the callbacks of a gateway that ends just now, and those wait for the lock.
        ended?.Dispose();
    }

    private void Begin()
    {
        _running = CancellationTokenSource.CreateLinkedTokenSource(ending);
        (Task before, CancellationToken token) = (_run, _running.Token);
        _run = Task.Run(() => RunAsync(before, token), CancellationToken.None);
    }

    /// <summary>Looks as often as the pages need it. To set the time begins it anew, so only where it changes.</summary>
    private void SetPace()
    {
        TimeSpan pace = _pages.Count == 0 && feed.IdleInterval is { } idle ? idle : feed.Interval;
        if (_timer is { } timer && timer.Period != pace)
        {
            timer.Period = pace;
        }
    }

    /// <summary>Begins when the run before has ended: a feed is never looked at twice at once.</summary>
    private async Task RunAsync(Task before, CancellationToken cancellationToken)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var timer = new PeriodicTimer(Timeout.InfiniteTimeSpan);
        try
        {
            do
            {
                lock (_sync)
                {
                    _timer = timer;
                    SetPace();
                }

                await LookAsync(cancellationToken);
            }
            while (await timer.WaitForNextTickAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The last page is gone, or the gateway ends.
        }
        finally
        {
            lock (_sync)
            {
                _timer = null;
            }
        }
    }

    private async Task LookAsync(CancellationToken cancellationToken)
    {
        byte[]? frame;
        try
        {
            frame = WithoutRepetition(await feed.LookAsync(cancellationToken));
        }
        catch (WiberApiException error)
        {
            // What was shown before may be true no more; the next look may find more.
            frame = new FailureFrame(feed.Name, error.Detail).ToJson();
        }
#pragma warning disable CA1031 // A feed that fails must not end the others, and is told.
        catch (Exception error) when (error is not OperationCanceledException || !cancellationToken.IsCancellationRequested)
#pragma warning restore CA1031
        {
            LogFailure(logger, error, feed.Name);
            frame = new FailureFrame(feed.Name, GatewayProblem.FailureDetail).ToJson();
        }

        lock (_sync)
        {
            if (frame is null || cancellationToken.IsCancellationRequested)
            {
                return;
            }

            _newest = frame;
            foreach (Outbox page in _pages)
            {
                page.Replace(feed.Name, frame);
            }
        }
    }

    /// <summary>The frame; null if it says what all pages have already.</summary>
    private byte[]? WithoutRepetition(byte[]? frame)
    {
        lock (_sync)
        {
            return _newest.AsSpan().SequenceEqual(frame) ? null : frame;
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "the feed {Feed} failed")]
    private static partial void LogFailure(ILogger logger, Exception error, string feed);
}

/// <summary>Something that pages show and that is looked at again and again while one of them does.</summary>
internal interface ILiveFeed
{
    /// <summary>By which pages ask for it.</summary>
    public string Name { get; }

    /// <summary>From one look to the next.</summary>
    public TimeSpan Interval { get; }

    /// <summary>The same while no page shows it, for a feed that remembers; null for one that then rests.</summary>
    public TimeSpan? IdleInterval => null;

    /// <summary>Looks, and gives the frame for all pages; null if there is nothing new to tell.</summary>
    public Task<byte[]?> LookAsync(CancellationToken cancellationToken);

    /// <summary>What a page gets that comes to it later than others; null for nothing but the newest frame.</summary>
    public byte[]? Welcome() => null;
}
