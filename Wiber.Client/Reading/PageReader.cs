using Wiber.Client.Messages;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Reading;

/// <summary>
/// Fetches the consecutive pages of one read. Their size follows the measured rate, and on a slow link the next page is fetched
/// while the caller processes the current one. Not thread-safe.
/// </summary>
internal sealed class PageReader : IAsyncDisposable
{
    private const int FirstBytesMin = 4 * 1024;
    private const int BytesMaxMin = 1 << 20;

    private readonly Func<PageRequest, CancellationToken, Task<FetchAnswer>> _fetch;
    private readonly CancellationToken _cancellationToken;
    private readonly TimeProvider _time;
    private readonly TransferSizer _sizer;
    private readonly int _messagesMin;
    private readonly int _messagesMax;
    private int _messages;
    private bool _hasBacklog;
    private bool _hadMessages;
    private (FetchStart Start, Task<FetchAnswer> Page, CancellationTokenSource Cancel)? _prefetch;

    /// <param name="fetch">Fetches one page.</param>
    /// <param name="target">How long a page should take.</param>
    /// <param name="messages">The number of messages per page on a fast link.</param>
    /// <param name="readers">The number of reads that share the link and the memory.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Ends the read.</param>
    public PageReader(
        Func<PageRequest, CancellationToken, Task<FetchAnswer>> fetch,
        TimeSpan target,
        int messages,
        int readers,
        TimeProvider time,
        CancellationToken cancellationToken)
    {
        (_fetch, _time, _cancellationToken) = (fetch, time, cancellationToken);
        (_messages, _messagesMin, _messagesMax) = (messages, messages, Math.Max(messages, MessageBatchLimits.MessagesMax / readers));
        _sizer = new TransferSizer(
            target,
            Math.Max(FirstBytesMin, TransferSizer.FirstBytes / readers),
            Math.Max(BytesMaxMin, MessageBatchLimits.BatchBytesMax / readers));
    }

    /// <summary>Schedules the fetches; null to send them at once.</summary>
    public PooledRead? Pooled { get; init; }

    /// <summary>Returns the page at a position.</summary>
    public async Task<FetchAnswer> FetchAsync(FetchStart start, TimeSpan wait = default)
    {
        // The error of a prefetch may be outdated by now.
        if (_prefetch is not { Page.IsFaulted: false } prefetch || prefetch.Start != start)
        {
            await CancelPrefetchAsync().ConfigureAwait(false);
            return await ScheduleAsync(start, Timing.LimitWait(wait, _hadMessages), _cancellationToken).ConfigureAwait(false);
        }

        _prefetch = null;
        using (prefetch.Cancel)
        {
            return await prefetch.Page.ConfigureAwait(false);
        }
    }

    /// <summary>Announces the position that the caller will probably request next.</summary>
    public void Prefetch(FetchStart start)
    {
        if (_hasBacklog && _sizer.IsSlow)
        {
            var cancel = CancellationTokenSource.CreateLinkedTokenSource(_cancellationToken);
            _prefetch = (start, ScheduleAsync(start, TimeSpan.Zero, cancel.Token), cancel);
        }
    }

    public ValueTask DisposeAsync() => CancelPrefetchAsync();

    private async ValueTask CancelPrefetchAsync()
    {
        if (_prefetch is (_, Task page, var cancel))
        {
            _prefetch = null;
            await cancel.CancelAsync().ConfigureAwait(false);
            await page.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancel.Dispose();
        }
    }

    private Task<FetchAnswer> ScheduleAsync(FetchStart start, TimeSpan wait, CancellationToken cancellationToken) =>
        Pooled?.FetchAsync(wait, allowed => MeasureAsync(start, allowed, cancellationToken), cancellationToken)
        ?? MeasureAsync(start, wait, cancellationToken);

    private async Task<FetchAnswer> MeasureAsync(FetchStart start, TimeSpan wait, CancellationToken cancellationToken)
    {
        long sentAt = _time.GetTimestamp();
        FetchAnswer page;
        try
        {
            var request = new PageRequest(start, _messages, _sizer.Bytes, wait) { IsPooled = Pooled is not null };
            page = await _fetch(request, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            _sizer.NoteFailure();
            _messages = _messagesMin;
            throw;
        }

        _hasBacklog = page.Complete is false;
        _hadMessages = page.Messages.Count > 0;
        long bytes = page.Messages.Sum(message => (long)message.Size);
        _sizer.NoteTransfer(bytes, _time.GetElapsedTime(sentAt), _hasBacklog ? TimeSpan.Zero : wait);
        _messages = _sizer.IsSlow ? (int)Math.Clamp(page.Messages.Count * _sizer.Growth, _messagesMin, _messagesMax) : _messagesMin;
        return page;
    }
}

/// <summary>The start and the limits of a page. The Kafka bridge ignores the limit of bytes.</summary>
internal readonly record struct PageRequest(FetchStart Start, int Limit, int? BytesMax = null, TimeSpan Wait = default)
{
    /// <summary>The <c>sent-back</c> parameter. Without it, a read of one partition returns every copy that was sent back.</summary>
    public string? SentBack { get; init; }

    /// <summary>The consumer group that the page is for, or null.</summary>
    public string? Group { get; init; }

    /// <summary>Whether the fetch counts toward <see cref="FetchPool.Connections"/>, unless it is a long poll.</summary>
    public bool IsPooled { get; init; }

    /// <summary>
    /// Whether a linearizable page does not wait for transactions that hide acknowledged messages. Set it to look up a known message,
    /// or if the caller accounts for the hidden messages itself.
    /// </summary>
    public bool EndsAtStableOffset { get; init; }

    /// <summary>The confirmation that the page shares with the other pages of its read, or null.</summary>
    public ReadBarrier? Barrier { get; init; }
}
