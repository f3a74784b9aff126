using System.Globalization;
using System.Text.Json;
using Wiber.Client.Reading;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient : IWaitRoute
{
    /// <summary>A longer wait is sent unchanged, so that the node rejects it.</summary>
    private static readonly TimeSpan LongPollMax = TimeSpan.FromMinutes(1);

    private FetchPool? _fetchPool;

    private FetchPool FetchPool =>
        _fetchPool ?? LazyInitializer.EnsureInitialized(ref _fetchPool, () => new FetchPool(new SharedPoll(this, Time), Time));

    /// <summary>Returns null for the Kafka bridge, which has no shared poll.</summary>
    internal PooledRead? PoolRead(string topic, int? partition, MessageFilter? filter = null)
    {
        string? correlationId = topic == ReplyAddress.RepliesTopic ? filter?.Headers?.GetValueOrDefault(ReplyHeaders.CorrelationId) : null;
        string? query = correlationId is null && filter?.ToQuery() is ['&', .. var parameters] ? parameters : null;
        return _options.Kafka is null
            ? new PooledRead(FetchPool, new WaitedRead(topic, partition, CorrelationId: correlationId) { Filter = query })
            : null;
    }

    /// <summary>The shared poll watches any node. It only wakes a read, whose fetches have their own consistency.</summary>
    private static bool IsPoolable(TimeSpan wait, ReadConsistency consistency) =>
        consistency != ReadConsistency.Leader && wait > TimeSpan.Zero && wait <= LongPollMax;

    /// <summary>Runs a caller's long poll in the pool. The first response fixes the position, so no later message is skipped.</summary>
    private static Task<FetchAnswer> LongPollAsync(
        PooledRead pooled, PageRequest page, Func<PageRequest, Task<FetchAnswer>> fetch, CancellationToken cancellationToken)
    {
        FetchStart start = page.Start;
        async Task<FetchAnswer> FetchNextAsync(TimeSpan wait)
        {
            try
            {
                FetchAnswer next = await fetch(page with { Start = start, Wait = wait, IsPooled = true }).ConfigureAwait(false);
                start = next.Cursor is { Length: > 0 } cursor ? FetchStart.AtCursor(cursor).InHistory(next.History) : start;
                return next;
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                start = start.InNewTopic();
                throw;
            }
        }

        return pooled.LongPollAsync(page.Wait, FetchNextAsync, cancellationToken);
    }

    private ApiRequest GetPage(string pathAndQuery, TimeSpan wait, bool isPooled) =>
        isPooled && wait == TimeSpan.Zero ? Get(pathAndQuery, wait) with { Limit = FetchPool.Connections } : Get(pathAndQuery, wait);

    async Task<WaitResponse> IWaitRoute.WaitAsync(WaitRequest reads, TimeSpan wait)
    {
        string path = string.Create(CultureInfo.InvariantCulture, $"{WaitRequest.Path}?waitMs={(long)wait.TotalMilliseconds}");
        ApiRequest request = Get(path, wait) with
        {
            Method = HttpMethod.Post,
            IsQuery = true,
            Body = JsonSerializer.SerializeToUtf8Bytes(reads, WaitJsonContext.Default.WaitRequest),
            ContentType = "application/json",
        };
        byte[] body = await _sender.SendAsync(request, CancellationToken.None).ConfigureAwait(false);
        return Read(body, WaitJsonContext.Default.WaitResponse);
    }
}
