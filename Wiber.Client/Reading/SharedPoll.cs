using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Reading;

/// <summary>
/// Waits for many reads in one long poll. When a read joins, a second poll with the same id replaces the first, because canceling an
/// HTTP/1.1 request would close its connection. Thread-safe.
/// </summary>
internal sealed class SharedPoll(IWaitRoute route, TimeProvider time)
{
    public const int PollsMax = 2;

    /// <summary>How long reads use their own long polls after a proxy has not passed the route.</summary>
    public const int UnsupportedMs = 60_000;

    /// <summary>The node accepts a body of 1 MiB.</summary>
    private const int BytesMax = 1_000_000;

    /// <summary>A poll costs CPU time and bandwidth for each read, so large polls are paced.</summary>
    private const int ReadsPerMs = 100;

    private static readonly TimeSpan WaitMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    private readonly string _id = Guid.NewGuid().ToString("N");
    private readonly HashSet<Waiter> _waiters = [];
    private Waiter[]? _latest;
    private int _bytes;
    private int _polls;
    private bool _isPollDue;
    private bool _isStarting;
    private long _nextPollMs;
    private long _lastSuccess;
    private long _unsupportedUntilMs;

    /// <summary>The timestamp of the last successful poll.</summary>
    public long LastSuccess => Volatile.Read(ref _lastSuccess);

    public int Count
    {
        get
        {
            lock (_waiters)
            {
                return _waiters.Count;
            }
        }
    }

    /// <summary>
    /// Completes when a read is worth a fetch, or with the first successful poll after the timeout. Returns false if a proxy does not
    /// pass the shared poll.
    /// </summary>
    /// <exception cref="WiberApiException">The poll failed, as a long poll of this read would have.</exception>
    public async Task<bool> TryWaitAsync(WaitedRead read, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var waiter = new Waiter(read, time.NowMs() + (long)timeout.TotalMilliseconds);
        bool fits;
        lock (_waiters)
        {
            if (time.NowMs() < _unsupportedUntilMs)
            {
                return false;
            }

            fits = _waiters.Count < WaitRequest.ReadsMax && _bytes + waiter.Bytes <= BytesMax;
            if (fits)
            {
                _waiters.Add(waiter);
                _bytes += waiter.Bytes;
                _isPollDue = true;
                StartIfDue();
            }
        }

        if (!fits)
        {
            await Task.Delay(WaitMax, time, cancellationToken).ConfigureAwait(false);
            return true;
        }

        try
        {
            return await waiter.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Remove(waiter);
        }
    }

    private bool Remove(Waiter waiter)
    {
        lock (_waiters)
        {
            bool wasWaiting = _waiters.Remove(waiter);
            _bytes -= wasWaiting ? waiter.Bytes : 0;
            return wasWaiting;
        }
    }

    private void StartIfDue()
    {
        if (_isPollDue && !_isStarting && _polls < PollsMax && _waiters.Count > 0)
        {
            _isStarting = true;
            _polls++;
            var delay = TimeSpan.FromMilliseconds(Math.Max(_nextPollMs - time.NowMs(), 0));
            _ = Task.Run(() => RunAsync(delay));
        }
    }

    private async Task RunAsync(TimeSpan delay)
    {
        // The poll serves all reads, not the trace that happens to start it.
        Activity.Current = null;
        await Task.Delay(delay, time).ConfigureAwait(false);
        Waiter[] waiters;
        lock (_waiters)
        {
            _latest = waiters = [.. _waiters];
            (_isStarting, _isPollDue, _nextPollMs) = (false, false, time.NowMs() + (waiters.Length / ReadsPerMs));
        }

        try
        {
            if (waiters.Length > 0 && !await TryPollAsync(waiters).ConfigureAwait(false))
            {
                FallBack();
            }
        }
        catch (Exception error)
        {
            foreach (Waiter waiter in waiters.Where(Remove))
            {
                // Callers modify the exception.
                waiter.SetException(error is WiberApiException api ? new WiberApiException(api.Code, api.Status, api.Detail, api) : error);
            }
        }

        lock (_waiters)
        {
            _polls--;
            _isPollDue |= waiters == _latest;
            StartIfDue();
        }
    }

    private async Task<bool> TryPollAsync(Waiter[] waiters)
    {
        try
        {
            double waitMs = Math.Clamp(waiters.Min(each => each.UntilMs) - time.NowMs(), WaitMin.TotalMilliseconds, WaitMax.TotalMilliseconds);
            WaitedRead[] reads = Array.ConvertAll(waiters, each => each.Read);
            WaitResponse response =
                await route.WaitAsync(new(reads, _id), TimeSpan.FromMilliseconds(waitMs)).ConfigureAwait(false);
            Complete(waiters, response);
            return true;
        }
        catch (WiberApiException error) when (IsMissingRoute(error))
        {
            return false;
        }
        catch (WiberApiException error) when (!error.IsTransient && error.Code != WiberErrorCodes.QuotaExceeded)
        {
            ReleaseAfterRejection(waiters);
            return true;
        }
    }

    /// <summary>A proxy does not pass the route.</summary>
    private static bool IsMissingRoute(WiberApiException error) => error.Code == WiberErrorCodes.InvalidAnswer
        || (HttpStatusCode?)error.Status is HttpStatusCode.NotFound or HttpStatusCode.MethodNotAllowed;

    /// <summary>Every read fetches once. Those that caused the rejection get their own errors, and the others return.</summary>
    private void ReleaseAfterRejection(Waiter[] waiters)
    {
        lock (_waiters)
        {
            _nextPollMs = time.NowMs() + (long)WaitMin.TotalMilliseconds;
        }

        foreach (Waiter waiter in waiters.Where(Remove))
        {
            waiter.SetResult(true);
        }
    }

    private void Complete(Waiter[] waiters, WaitResponse response)
    {
        Volatile.Write(ref _lastSuccess, time.GetTimestamp());
        HashSet<int> ready = [.. response.Ready];
        TopicPosition? scanned = response.RepliesCursor is null ? null : TopicPosition.Parse(response.RepliesCursor);
        var matched = response.Cursors?.ToDictionary(each => each.Key, each => TopicPosition.Parse(each.Value));
        long now = time.NowMs();
        for (int i = 0; i < waiters.Length; i++)
        {
            Waiter waiter = waiters[i];
            if ((ready.Contains(i) || now >= waiter.UntilMs) && Remove(waiter))
            {
                waiter.SetResult(true);
            }
            else if (waiter.Read is { CorrelationId: not null, Partition: { } partition } && scanned?[partition] > 0)
            {
                waiter.Read = waiter.Read with { Cursor = CursorOf(scanned, partition) };
            }
            else if (waiter.Read is { Filter: not null } read && matched?.GetValueOrDefault(read.Topic) is { } end)
            {
                string cursor = read.Partition is { } one ? CursorOf(end, one) : response.Cursors![read.Topic];
                waiter.Read = read with { Cursor = cursor };
            }
        }
    }

    private static string CursorOf(TopicPosition position, int partition) =>
        string.Create(CultureInfo.InvariantCulture, $"{position.TopicNumber}~{partition}-{position[partition]}");

    private void FallBack()
    {
        lock (_waiters)
        {
            _unsupportedUntilMs = time.NowMs() + UnsupportedMs;
            foreach (Waiter waiter in _waiters.ToArray().Where(Remove))
            {
                waiter.SetResult(false);
            }
        }
    }

    private sealed class Waiter(WaitedRead read, long untilMs) : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        private const int JsonOverheadBytes = 64;
        private const int FilterOverheadBytes = 12;

        public WaitedRead Read { get; set; } = read;

        public long UntilMs => untilMs;

        public int Bytes { get; } = JsonOverheadBytes + read.Topic.Length + (read.Cursor?.Length ?? 0)
            + (read.CorrelationId?.Length ?? 0)
            + (read.Filter is { } filter ? FilterOverheadBytes + JsonEncodedText.Encode(filter).EncodedUtf8Bytes.Length : 0);
    }
}

/// <summary>The request of a <see cref="SharedPoll"/>.</summary>
internal interface IWaitRoute
{
    public Task<WaitResponse> WaitAsync(WaitRequest reads, TimeSpan wait);
}
