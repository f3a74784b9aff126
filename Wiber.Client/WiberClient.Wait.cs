using System.Globalization;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Reading;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient : IWaitRoute
{
    private static readonly Version LastReleaseWithoutWait = new(0, 4, 0);

    private FetchPool? _fetchPool;

    private FetchPool FetchPool =>
        _fetchPool ?? LazyInitializer.EnsureInitialized(ref _fetchPool, () => new FetchPool(new SharedPoll(this, Time), Time));

    /// <summary>Returns null for a read that cannot share a long poll: one of the Kafka bridge, or with a filter other than for a reply.</summary>
    internal PooledRead? PoolRead(string topic, int? partition, MessageFilter? filter = null)
    {
        string? correlationId = null;
        bool isOfReply = topic == ReplyAddress.RepliesTopic && partition is not null
            && filter?.Headers?.TryGetValue(ReplyHeaders.CorrelationId, out correlationId) == true;
        return _options.Kafka is null && (isOfReply || string.IsNullOrEmpty(filter?.ToQuery()))
            ? new PooledRead(FetchPool, new WaitedRead(topic, partition, CorrelationId: correlationId))
            : null;
    }

    async Task<bool> IWaitRoute.IsSupportedAsync()
    {
        byte[] body = await _sender.SendAsync(Get("/v1/status", TimeSpan.Zero), CancellationToken.None).ConfigureAwait(false);

        // A node that is hosted in another program reports an empty version.
        return Read(body, WiberJsonContext.Default.NodeStatus).Version is { } text
            && (!Version.TryParse(text, out Version? version) || version > LastReleaseWithoutWait);
    }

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
