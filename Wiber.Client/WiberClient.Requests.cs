using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>How many partitions the topic for answers has; 0 before it was asked for.</summary>
    private int _replyPartitions;

    /// <summary>
    /// Publishes a request to a topic and returns the first reply from a worker. The request is an ordinary message: it is
    /// acknowledged first, and then waits for a worker.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="request">The request.</param>
    /// <param name="options">The request options, or null to use the defaults.</param>
    /// <param name="cancellationToken">The token to stop waiting. The request is not withdrawn.</param>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or no reply arrived in time (<see cref="WiberErrorCodes.NoAnswer"/>). The request might still
    /// be processed; a late reply is ignored.
    /// </exception>
    public async Task<Message> RequestAsync(
        string topic, OutgoingMessage request, RequestOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        TimeSpan timeout = options?.Timeout ?? new RequestOptions().Timeout;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, RequestOptions.TimeoutMax, nameof(options));
        string correlationId = Guid.NewGuid().ToString("N");
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            int partitions = await FindReplyPartitionsAsync(deadline.Token).ConfigureAwait(false);
            int partition = KeyPartition.Of(correlationId, partitions);
            OutgoingMessage sent = request.WithHeaders(
                new MessageHeader(ReplyHeaders.ReplyTo, ReplyAddress.RepliesTopic),
                new MessageHeader(ReplyHeaders.Partition, partition.ToString(CultureInfo.InvariantCulture)),
                new MessageHeader(
                    ReplyHeaders.TimeoutMs, ((long)timeout.TotalMilliseconds).ToString(CultureInfo.InvariantCulture)),
                new MessageHeader(ReplyHeaders.CorrelationId, correlationId));
            PublishAnswer stored = await PublishAsync(topic, sent, Acks.Quorum, cancellationToken: deadline.Token).ConfigureAwait(false);

            // Nodes look for it among what came since, in one partition of many: others' answers are not read.
            FetchStart start = stored.Timestamp is { } time ? FetchStart.Since(time) : FetchStart.Earliest;
            var filter = new MessageFilter
            {
                Headers = new Dictionary<string, string> { [ReplyHeaders.CorrelationId] = correlationId },
            };
            await foreach (Message answer in ReceiveAsync(ReplyAddress.RepliesTopic, start, partition, filter, deadline.Token)
                .ConfigureAwait(false))
            {
                return answer;
            }
        }
        catch (OperationCanceledException error) when (!cancellationToken.IsCancellationRequested)
        {
            throw new WiberApiException(
                WiberErrorCodes.NoAnswer,
                null,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"no reply to the request on topic \"{topic}\" arrived within {timeout.TotalSeconds} s; "
                    + $"check that a worker is running"),
                error);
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
        };
        return PublishAsync(address.Topic, sent, Acks.Quorum, address.Partition, cancellationToken);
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
