using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Client.Transport;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>How many partitions the topic for answers has; 0 before it was asked for.</summary>
    private int _replyPartitions;

    /// <summary>
    /// Publishes a request to a topic and returns the first reply from a worker. The request is an ordinary message: it is
    /// acknowledged first, and then waits for a worker. A retry with the same <see cref="OutgoingMessage.Id"/> returns the reply to
    /// the stored request, or fails with <see cref="WiberErrorCodes.IdConflict"/> if its payload differs.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="request">The request.</param>
    /// <param name="options">The request options, or null to use the defaults.</param>
    /// <param name="cancellationToken">The token to stop waiting. The request is not withdrawn.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or no reply arrived in time (<see cref="WiberErrorCodes.NoAnswer"/>). If the request
    /// was not acknowledged, the error is that of a publish. The request might still be processed; see
    /// <see cref="WiberApiException.MayBeStored"/>.
    /// </exception>
    public async Task<Message> RequestAsync(
        string topic, OutgoingMessage request, RequestOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        TimeSpan timeout = options?.Timeout ?? new RequestOptions().Timeout;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, RequestOptions.TimeoutMax, nameof(options));
        string correlationId = Guid.NewGuid().ToString("N");
        using var deadline = new LinkedTimeout(Time, cancellationToken);
        deadline.Restart(timeout);
        OutgoingMessage? sent = null;
        PublishAnswer? stored = null;
        try
        {
            int partitions = await FindReplyPartitionsAsync(deadline.Token).ConfigureAwait(false);
            int partition = KeyPartition.Of(correlationId, partitions);
            sent = request.WithHeaders(
                new MessageHeader(ReplyHeaders.ReplyTo, ReplyAddress.RepliesTopic),
                new MessageHeader(ReplyHeaders.Partition, partition.ToString(CultureInfo.InvariantCulture)),
                new MessageHeader(
                    ReplyHeaders.TimeoutMs, ((long)timeout.TotalMilliseconds).ToString(CultureInfo.InvariantCulture)),
                new MessageHeader(ReplyHeaders.CorrelationId, correlationId));
            stored = await PublishAsync(topic, sent, Acks.Quorum, cancellationToken: deadline.Token).ConfigureAwait(false);
            bool isRetry = stored.Duplicate && request is not { Id: null, FirstTry: null };
            ReplyAddress address = (isRetry ? await FindOriginalAddressAsync(stored, deadline.Token).ConfigureAwait(false) : null)
                ?? new ReplyAddress { Topic = ReplyAddress.RepliesTopic, Partition = partition, CorrelationId = correlationId };

            // Nodes look for it among what came since, in one partition of many: others' answers are not read.
            // The original of a duplicate may precede a rewind, and then has a later timestamp than its reply.
            FetchStart start = stored is { Duplicate: false, Timestamp: { } time } ? FetchStart.Since(time) : FetchStart.Earliest;
            var filter = new MessageFilter
            {
                Headers = new Dictionary<string, string> { [ReplyHeaders.CorrelationId] = address.CorrelationId },
            };
            await foreach (Message answer in ReceiveAsync(address.Topic, start, address.Partition, filter, deadline.Token)
                .ConfigureAwait(false))
            {
                return answer;
            }
        }
        catch (OperationCanceledException error) when (!cancellationToken.IsCancellationRequested)
        {
            string problem = string.Create(
                CultureInfo.InvariantCulture,
                $"no reply to the request on topic \"{topic}\" arrived within {timeout.TotalSeconds} s");
            if (stored is null)
            {
                bool mayBeStored = request.FirstTry is not null || (sent is not null && RequestSender.IsUnconfirmed(error));
                WiberApiException? cause = LastFailure is { Code: not WiberErrorCodes.OutcomeUnknown } last ? last : null;
                throw new WiberApiException(
                    mayBeStored ? WiberErrorCodes.OutcomeUnknown : cause?.Code ?? WiberErrorCodes.Unreachable,
                    cause?.Status,
                    $"{problem}, and the request was not {(mayBeStored ? "confirmed" : "stored")}: "
                        + (cause?.Detail ?? "no node responded in time"),
                    cause ?? (Exception)error);
            }

            if (Outage is { } outage)
            {
                // A transient code would make callers send the stored request again.
                throw new WiberApiException(WiberErrorCodes.NoAnswer, null, $"{problem}, and the last attempt failed: {outage.Detail}", error);
            }

            string advice = stored.Duplicate && request.Id is not null
                ? ", or use a new id: an earlier request has this id, and it or its reply has expired"
                : "";
            throw new WiberApiException(
                WiberErrorCodes.NoAnswer, null, $"{problem}; check that a worker is running{advice}", error);
        }
        catch (WiberApiException error) when (stored is not null)
        {
            error.MayBeStored = true;
            throw;
        }

        throw NotOfThisApi(null);
    }

    /// <summary>
    /// Replies to a request. Only the first reply counts, so a worker can safely reply again to a request that is redelivered
    /// after a crash.
    /// </summary>
    /// <param name="request">The request, as received.</param>
    /// <param name="answer">The reply.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The reply might still be stored.</param>
    /// <exception cref="ArgumentException">
    /// The message is not a request: <see cref="ReplyAddress.Find"/> returns null.
    /// </exception>
    /// <exception cref="WiberApiException">The reply was rejected or was not acknowledged in time.</exception>
    public Task<PublishAnswer> ReplyAsync(Message request, OutgoingMessage answer, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(answer);
        ReplyAddress address = ReplyAddress.Find(request) ?? throw new ArgumentException(
            $"cannot reply to {request.Topic}[{request.Partition}]@{request.Offset}: it is not a request, because it lacks a "
                + $"valid {ReplyHeaders.ReplyTo} or {ReplyHeaders.CorrelationId} header",
            nameof(request));

        // The id deduplicates the replies to one stored request. The correlation id cannot, because requesters may reuse it.
        string identity = string.Create(
            CultureInfo.InvariantCulture,
            $"{request.Topic}:{request.Partition}:{request.Offset}:{request.Timestamp?.UtcTicks}:{address.CorrelationId}");
        OutgoingMessage sent = answer.WithHeaders(ReplyAddress.FindCorrelation(request)!.Value) with
        {
            Id = $"reply:{Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(identity)), 0, 16)}",
            KeepFirst = true,
        };
        return PublishAsync(address.Topic, sent, Acks.Quorum, address.Partition, cancellationToken);
    }

    /// <summary>
    /// Reads the reply address of the request that a duplicate repeats; null if it is deleted or unreadable.
    /// The correlation id cannot be derived from the message id, because only its secrecy protects a reply from other tokens.
    /// </summary>
    private async Task<ReplyAddress?> FindOriginalAddressAsync(PublishAnswer duplicate, CancellationToken cancellationToken)
    {
        try
        {
            FetchAnswer page = await FetchPageAsync(
                duplicate.Topic,
                new(FetchStart.At(duplicate.Offset ?? 0), Limit: 1) { EndsAtStableOffset = true },
                partition: duplicate.Partition,
                consistency: ReadConsistency.Linearizable,
                cancellationToken: cancellationToken).ConfigureAwait(false);
            return page.Messages is [var original] && original.Offset == duplicate.Offset
                && ReplyAddress.Find(original) is { Topic: ReplyAddress.RepliesTopic } address
                    ? address
                    : null;
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            // After a failover, the original is this call's own first attempt, and its reply still arrives.
            return null;
        }
    }

    private async Task<int> FindReplyPartitionsAsync(CancellationToken cancellationToken)
    {
        if (_replyPartitions == 0)
        {
            TopicDescription topic;
            try
            {
                topic = await GetTopicAsync(ReplyAddress.RepliesTopic, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                topic = await CreateTopicAsync(
                    new NewTopic { Topic = ReplyAddress.RepliesTopic }, cancellationToken).ConfigureAwait(false);
            }

            _replyPartitions = topic.Partitions.Count;
        }

        return _replyPartitions;
    }
}
