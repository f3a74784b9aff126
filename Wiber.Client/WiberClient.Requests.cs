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
    /// Sends a request to a topic and returns the first answer of whoever works on that topic. The request is a message like any other:
    /// it waits for a worker, and is acknowledged before it is answered.
    /// </summary>
    /// <param name="topic">The topic, made if it does not exist.</param>
    /// <param name="request">The request.</param>
    /// <param name="options">How long to wait; null for the defaults.</param>
    /// <param name="cancellationToken">Gives up. The request stays.</param>
    /// <exception cref="WiberApiException">
    /// Refused; or <see cref="WiberErrorCodes.NoAnswer"/>: no answer came in time. The request may still be worked on; an answer that
    /// comes too late is nobody's.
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
                string.Create(CultureInfo.InvariantCulture, $"nobody answered the request to \"{topic}\" within {timeout.TotalSeconds} s"),
                error);
        }

        throw NotOfThisApi(null);
    }

    /// <summary>
    /// Answers a request. The first answer counts: a worker that gets a request again, because it fell before it committed, may answer
    /// it again.
    /// </summary>
    /// <param name="request">The request, as it was read.</param>
    /// <param name="answer">The answer.</param>
    /// <param name="cancellationToken">Gives up. The answer may have been stored.</param>
    /// <exception cref="ArgumentException">The message asks for no answer: <see cref="ReplyAddress.Find"/> gives null.</exception>
    /// <exception cref="WiberApiException">Refused, or not acknowledged in time.</exception>
    public Task<PublishAnswer> ReplyAsync(Message request, OutgoingMessage answer, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(answer);
        ReplyAddress address = ReplyAddress.Find(request) ?? throw new ArgumentException(
            $"{request.Topic}[{request.Partition}]@{request.Offset} asks for no answer: it has no headers "
            + $"{ReplyHeaders.ReplyTo} and {ReplyHeaders.CorrelationId}",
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
