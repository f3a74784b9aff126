using System.Globalization;
using System.Net.Http.Headers;
using System.Net.WebSockets;
using System.Runtime.CompilerServices;
using Wiber.Client.Messages;
using Wiber.Client.Reading;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    private static readonly Dictionary<string, string> NewestBatches = new() { ["Accept"] = BatchFrame.NewestMediaType };

    private static readonly Dictionary<string, string> EncodedMessages = AcceptEncoded("");

    /// <summary>Messages per page while receiving on a fast link.</summary>
    private const int ReceiveLimit = 1000;

    /// <summary>How long a node holds a question for messages that are not there yet, while receiving.</summary>
    private static readonly TimeSpan ReceiveWait = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan OrderedPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Keeps a node that does not wait from being asked in a tight loop.</summary>
    private static readonly TimeSpan ReceivePause = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan ClusterPause = TimeSpan.FromMilliseconds(200);

    internal TimeProvider Time => _options.Time;

    /// <summary>
    /// Fetches one page of messages from a topic. By default, the read includes every message that was acknowledged before
    /// the call, or fails. A dead letter that was sent back is skipped, unless the caller could be
    /// a member of the consumer group that has yet to retry it.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="start">The start position.</param>
    /// <param name="limit">
    /// The maximum number of messages to return. It is ignored for <see cref="FetchStart.Last"/>, which has its own count.
    /// </param>
    /// <param name="wait">How long to wait if no message is available, or null to return immediately.</param>
    /// <param name="partition">The partition to read, or null to read all partitions in log order.</param>
    /// <param name="filter">The filter, or null for all messages.</param>
    /// <param name="consistency">The read consistency level.</param>
    /// <param name="order">The options for timestamp order, or null for log order.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public Task<FetchAnswer> FetchAsync(
        string topic,
        FetchStart start,
        int limit = 100,
        TimeSpan? wait = null,
        int? partition = null,
        MessageFilter? filter = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimestampOrder? order = null,
        CancellationToken cancellationToken = default)
    {
        var page = new PageRequest(start, limit, Wait: wait ?? default) { SentBack = "auto" };
        Task<FetchAnswer> SendAsync(PageRequest next) => FetchPageAsync(topic, next, partition, filter, consistency, order, cancellationToken);

        Task<FetchAnswer> fetching = IsPoolable(page.Wait, consistency) && !start.IsLast
            && PoolRead(topic, partition, filter) is { } pooled
            ? LongPollAsync(pooled, page, SendAsync, cancellationToken)
            : SendAsync(page);
        return ClientTelemetry.RecordsReceive ? ClientTelemetry.ReceiveAsync(fetching) : fetching;
    }

    internal async Task<FetchAnswer> FetchPageAsync(
        string topic,
        PageRequest page,
        int? partition,
        MessageFilter? filter = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimestampOrder? order = null,
        CancellationToken cancellationToken = default)
    {
        if (filter is { Current: true } && _options.Kafka is not null)
        {
            throw new WiberApiException(
                WiberErrorCodes.NeedsWiber, null, "reading only current values requires a Wiber cluster; Kafka does not support it");
        }

        (FetchStart start, int limit, int? bytesMax, TimeSpan waiting) = page;
        string parameters = (bytesMax is null ? "" : string.Create(CultureInfo.InvariantCulture, $";bytes={bytesMax}"))
            + (page.SentBack is null ? "" : $";sent-back={page.SentBack}");
        Dictionary<string, string> accept = parameters.Length == 0 ? EncodedMessages : AcceptEncoded(parameters);
        accept = page.EndsAtStableOffset ? new(accept) { [RouteHeaders.ReadStable] = "true" } : accept;
        accept = page.Group is { } group ? new(accept) { [WiberHeaders.Group] = Uri.EscapeDataString(group) } : accept;
        string limitPart = start.IsLast
            ? ""
            : string.Create(CultureInfo.InvariantCulture, $"&limit={limit}&waitMs={(long)waiting.TotalMilliseconds}");
        string partitionPart = partition is null ? "" : string.Create(CultureInfo.InvariantCulture, $"&partition={partition}");
        string query = $"{start}{limitPart}{partitionPart}{filter?.ToQuery()}{Query(consistency)}{order?.ToQuery()}";
        ApiRequest request = GetPage($"{TopicPath(topic)}/messages?{query}", waiting, page.IsPooled);
        Attempt attempt = await ExchangePageAsync(request with { Headers = accept }, page.Barrier, cancellationToken).ConfigureAwait(false);
        return ReadMessages(topic, attempt.Answer);
    }

    /// <summary>
    /// Streams the messages of a topic indefinitely, in order within each partition and each offset once, through node
    /// failures. If the topic does not exist, the method waits for it and reads it from its first message. It keeps retrying
    /// while no node has a majority. It skips dead letters that were sent back to a group.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="start">The start position.</param>
    /// <param name="partition">The partition to read, or null for all partitions.</param>
    /// <param name="filter">The filter, or null for all messages.</param>
    /// <param name="cancellationToken">The token to stop reading.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or no node responded within the call timeout and
    /// <see cref="WiberClientOptions.WaitsForCluster"/> is false. The caller can resume after the last message received.
    /// </exception>
    public IAsyncEnumerable<Message> ReceiveAsync(
        string topic,
        FetchStart start,
        int? partition = null,
        MessageFilter? filter = null,
        CancellationToken cancellationToken = default) =>
        ReceiveAsync(topic, start, partition, filter, waitsForMajority: true, cancellationToken);

    /// <summary>Receives; without <paramref name="waitsForMajority"/> it throws <c>no_leader</c>, for callers that report and retry.</summary>
    internal async IAsyncEnumerable<Message> ReceiveAsync(
        string topic,
        FetchStart start,
        int? partition,
        MessageFilter? filter,
        bool waitsForMajority,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        TopicPosition? position = null;
        await using PageReader pages = OpenPages(topic, partition, filter, order: null, cancellationToken);

        // The first answer tells where `earliest` or `latest` is, so it must not wait for a message that may not come.
        TimeSpan wait = TimeSpan.Zero;
        while (true)
        {
            long asked = Time.NowMs();
            FetchStart from = position is null ? start : FetchStart.At(position);
            if (await FetchIfThereAsync(pages, from, wait, waitsForMajority, cancellationToken)
                .ConfigureAwait(false) is not { } answer)
            {
                (start, wait) = (start.InNewTopic(), ReceiveWait);
                continue;
            }

            var before = position ?? new TopicPosition();
            TopicPosition answered = answer.GetPosition(partition);
            before.Enter(answered);
            pages.Prefetch(FetchStart.At(answered));
            foreach (Message message in answer.Messages)
            {
                // A node that is behind or in error must not lead back.
                if (!before.HasPassed(message) && !DeadLetter.IsSentBack(message))
                {
                    before.Pass(message);
                    message.Origin = answered;
                    yield return ClientTelemetry.Receive(message);
                }
            }

            position = before;
            position.MoveTo(answered);
            TimeSpan pause = wait > TimeSpan.Zero && answer is { Messages.Count: 0, Complete: not false } ? ReceivePause : TimeSpan.Zero;
            wait = ReceiveWait;
            TimeSpan early = _options.ReceiveInterval - TimeSpan.FromMilliseconds(Time.NowMs() - asked);
            pause = answer.Complete is not false && early > pause ? early : pause;
            if (pause > TimeSpan.Zero)
            {
                await Task.Delay(pause, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Streams the messages of a topic indefinitely in corrected timestamp order, each once, through node failures. A message
    /// that arrives too late to be ordered is delivered immediately, with <see cref="Message.Late"/> set. If the topic does not
    /// exist, the method waits for it.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="start">The start position.</param>
    /// <param name="order">The reordering window and buffer size.</param>
    /// <param name="partition">The partition to read, or null for all partitions.</param>
    /// <param name="filter">The filter, or null for all messages.</param>
    /// <param name="cancellationToken">The token to stop reading.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or no node responded within the call timeout and
    /// <see cref="WiberClientOptions.WaitsForCluster"/> is false. To resume after such a failure, read pages with
    /// <see cref="FetchAsync"/> and keep the cursor.
    /// </exception>
    public async IAsyncEnumerable<Message> ReceiveOrderedAsync(
        string topic,
        FetchStart start,
        TimestampOrder order,
        int? partition = null,
        MessageFilter? filter = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(order);
        await using PageReader pages = OpenPages(topic, partition, filter, order, cancellationToken);
        TimeSpan wait = TimeSpan.Zero;
        while (true)
        {
            if (await FetchIfThereAsync(pages, start, wait, waitsForMajority: true, cancellationToken)
                .ConfigureAwait(false) is not { } answer)
            {
                (start, wait) = (start.InNewTopic(), ReceiveWait);
                continue;
            }

            foreach (Message message in answer.Messages)
            {
                if (!DeadLetter.IsSentBack(message))
                {
                    yield return ClientTelemetry.Receive(message);
                }
            }

            start = FetchStart.AtCursor(answer.Cursor ?? throw NotOfThisApi(null)).InHistory(answer.History);
            wait = ReceiveWait;
            if (answer.Complete is not false)
            {
                // What is held is read again each time, so not for every message by itself.
                await Task.Delay(OrderedPause, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Reads once, and says that there is no such topic only where a majority confirms it: a node that is behind does not know all
    /// of them, and who took it at its word would read a topic from its beginning.
    /// </summary>
    internal async Task<FetchAnswer> FetchSurelyAsync(
        string topic,
        PageRequest page,
        int? partition = null,
        MessageFilter? filter = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimestampOrder? order = null,
        CancellationToken cancellationToken = default)
    {
        page = consistency == ReadConsistency.Linearizable ? page : page with { EndsAtStableOffset = true };
        Task<FetchAnswer> FetchAsync(ReadConsistency asked) =>
            FetchPageAsync(topic, page, partition, filter, asked, order, cancellationToken);

        try
        {
            return await FetchAsync(consistency).ConfigureAwait(false);
        }
        catch (WiberApiException error)
            when (error.Code == WiberErrorCodes.UnknownTopic && consistency != ReadConsistency.Linearizable)
        {
            return await FetchAsync(ReadConsistency.Linearizable).ConfigureAwait(false);
        }
    }

    /// <summary>Makes a call until the cluster answers it, if the options say to wait for that; else once.</summary>
    internal async Task<T> WaitForClusterAsync<T>(Func<Task<T>> call, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (WiberApiException error) when (_options.WaitsForCluster && error.IsTransient)
            {
                await Task.Delay(ClusterPause, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Reads the answer to <see cref="FetchAsync"/>. Messages in timestamp order arrive as JSON.
    /// </summary>
    /// <exception cref="WiberApiException">It is damaged.</exception>
    internal static FetchAnswer ReadMessages(string topic, ReadOnlySpan<byte> answer)
    {
        ReadOnlySpan<byte> frames = answer;
        return EncodedAnswer.TryTakeDocument(ref frames, out ReadOnlySpan<byte> document)
            ? Read(document, WiberJsonContext.Default.FetchAnswer) with
            {
                Messages = EncodedAnswer.ReadMessages(topic, frames, answer[0] == EncodedAnswer.RunsMark) ?? throw NotOfThisApi(null),
            }
            : Read(answer, WiberJsonContext.Default.FetchAnswer);
    }

    private static Dictionary<string, string> AcceptEncoded(string parameters) =>
        new() { ["Accept"] = $"{StoredMessageFrame.MediaType};runs=true{parameters}, application/json" };

    private PageReader OpenPages(
        string topic, int? partition, MessageFilter? filter, TimestampOrder? order, CancellationToken cancellationToken) => new(
            (page, token) => FetchSurelyAsync(topic, page, partition, filter, ReadConsistency.Local, order, token),
            TransferDuration,
            ReceiveLimit,
            readers: 1,
            Time,
            cancellationToken)
        {
            Pooled = PoolRead(topic, partition, filter),
        };

    /// <summary>Reads once while receiving; nothing if there is no such topic.</summary>
    private async Task<FetchAnswer?> FetchIfThereAsync(
        PageReader pages, FetchStart start, TimeSpan wait, bool waitsForMajority, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await WaitForClusterAsync(() => pages.FetchAsync(start, wait), cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                await Task.Delay(ReceivePause, Time, cancellationToken).ConfigureAwait(false);
                return null;
            }
            catch (WiberApiException error)
                when ((error.AwaitsLeader || error.AwaitsSecret) && waitsForMajority && wait > TimeSpan.Zero)
            {
                await Task.Delay(ClusterPause, Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private Task<Attempt> ExchangePageAsync(ApiRequest request, ReadBarrier? barrier, CancellationToken cancellationToken) =>
        barrier?.ExchangeAsync(_sender, request, cancellationToken) ?? _sender.ExchangeAsync(request, cancellationToken);

    private static string Query(ReadConsistency consistency) => consistency switch
    {
        ReadConsistency.Local => "&consistency=local",
        ReadConsistency.Leader => "&consistency=leader",
        ReadConsistency.Linearizable => "&consistency=linearizable",
        _ => throw new ArgumentOutOfRangeException(nameof(consistency), consistency, null),
    };
}

public sealed partial class WiberClient
{
    private const int FetchBytesDefault = 1 << 20;

    /// <summary>
    /// Fetches one page of a partition as the encoded batches stored in the log, for high throughput. By default, the read
    /// includes every message that was acknowledged before the call, or fails.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="offset">
    /// The start offset. If that message has been removed, reading starts at the first retained message.
    /// </param>
    /// <param name="bytesMax">
    /// The maximum response size, from 1 byte to 8 MiB. The first batch is returned even if it is larger.
    /// </param>
    /// <param name="wait">How long to wait if no message is available, or null to return immediately.</param>
    /// <param name="consistency">The read consistency level.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    /// <exception cref="DamagedBatchException">The response is corrupt.</exception>
    public Task<BatchFetchAnswer> FetchBatchesAsync(
        string topic,
        int partition,
        long offset,
        int bytesMax = FetchBytesDefault,
        TimeSpan? wait = null,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        CancellationToken cancellationToken = default) =>
        FetchBatchPageAsync(topic, partition, offset, bytesMax, wait ?? TimeSpan.Zero, consistency, barrier: null, cancellationToken);

    private async Task<BatchFetchAnswer> FetchBatchPageAsync(
        string topic, int partition, long offset, int bytesMax, TimeSpan waiting, ReadConsistency consistency, ReadBarrier? barrier,
        CancellationToken cancellationToken)
    {
        PooledRead? pooled = IsPoolable(waiting, consistency) ? PoolRead(topic, partition) : null;
        BatchFetchAnswer? page = null;
        await (pooled?.LongPollAsync(waiting, SendAsync, cancellationToken) ?? SendAsync(waiting)).ConfigureAwait(false);
        return page!;

        // The pool needs only the position, and whether the read continues to wait.
        async Task<FetchAnswer> SendAsync(TimeSpan allowed)
        {
            string query = string.Create(
                CultureInfo.InvariantCulture,
                $"partition={partition}&offset={offset}&bytesMax={bytesMax}&waitMs={(long)allowed.TotalMilliseconds}");
            ApiRequest request = GetPage($"{TopicPath(topic)}/batches?{query}{Query(consistency)}", allowed, isPooled: pooled is not null);
            Attempt attempt = await ExchangePageAsync(request with { Headers = NewestBatches }, barrier, cancellationToken).ConfigureAwait(false);
            page = new BatchFetchAnswer
            {
                Batches = FetchedBatch.ReadAll(attempt.Answer, offset),
                NextOffset = ReadOffset(attempt.Headers, WiberHeaders.NextOffset),
                EndOffset = ReadOffset(attempt.Headers, WiberHeaders.EndOffset),
            };
            return new FetchAnswer
            {
                Messages = [],
                Cursor = new TopicPosition { [partition] = page.NextOffset }.ToString(),
                Complete = page.Batches.Count == 0 && page.NextOffset >= page.EndOffset,
            };
        }
    }

    /// <summary>
    /// Reads a partition from an offset to its end as the batches that were published, prefetching the next page. This is the
    /// fastest way to read many messages. It includes every message that was acknowledged before the call.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="offset">
    /// The start offset. If that message has been removed, reading starts at the first retained message.
    /// </param>
    /// <param name="bytesMax">The size of each fetch, from 1 byte to 8 MiB. Twice this amount is buffered.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    /// <exception cref="DamagedBatchException">A response is corrupt.</exception>
    public async IAsyncEnumerable<FetchedBatch> ReadBatchesAsync(
        string topic,
        int partition,
        long offset = 0,
        int bytesMax = FetchBytesDefault,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var barrier = new ReadBarrier();
        Task<BatchFetchAnswer> FetchAsync(long from) => FetchBatchPageAsync(
            topic, partition, from, bytesMax, TimeSpan.Zero, ReadConsistency.Linearizable, barrier, reading.Token);

        Task<BatchFetchAnswer>? coming = FetchAsync(offset);
        try
        {
            while (coming is not null)
            {
                BatchFetchAnswer answer = await coming.ConfigureAwait(false);
                coming = answer.NextOffset < answer.EndOffset ? FetchAsync(answer.NextOffset) : null;
                foreach (FetchedBatch batch in answer.Batches)
                {
                    yield return batch;
                }
            }
        }
        finally
        {
            // Who has enough does not wait for what was fetched ahead.
            await reading.CancelAsync().ConfigureAwait(false);
            await ((Task?)coming ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static long ReadOffset(HttpResponseHeaders? headers, string name) =>
        headers is not null
        && headers.TryGetValues(name, out IEnumerable<string>? values)
        && long.TryParse(values.FirstOrDefault(), NumberStyles.None, CultureInfo.InvariantCulture, out long offset)
            ? offset
            : throw NotOfThisApi(null);
}

public sealed partial class WiberClient
{
    /// <summary>Opens a WebSocket to one node, without failover, using this client's TLS settings and token.</summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="pathAndQuery">The path and query, such as <c>/v1/topics/t/stream</c>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The open WebSocket, which the caller must dispose.</returns>
    /// <exception cref="WiberApiException">The node rejected the request or is unreachable.</exception>
    public Task<WebSocket> OpenWebSocketAsync(Uri node, string pathAndQuery, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _sender.ConnectAsync(node, pathAndQuery, cancellationToken);
    }

    /// <summary>
    /// Completes when a node has stopped responding to health checks while another node responds. Use it to end a stream whose
    /// connection shows no error, such as when the node's process is suspended or its host has vanished.
    /// </summary>
    /// <param name="node">The base address of the node's client API.</param>
    /// <param name="cancellationToken">The token to stop watching.</param>
    public Task WaitUntilSilentAsync(Uri node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return _sender.WaitUntilSilentAsync(node, ReceiveWait, cancellationToken);
    }
}
