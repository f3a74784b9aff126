using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Telemetry;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Publishes messages in one request, and completes when all are acknowledged. Each partition stores its messages atomically
    /// and in order. Retries within the call never create duplicates; across calls, the rules for a single message apply.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="messages">The messages. Nodes limit their number and size.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting.</param>
    /// <param name="partition">The partition, or null to let the node choose.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The messages might still be stored.</param>
    /// <returns>One result per message, in the same order.</returns>
    /// <exception cref="WiberApiException">
    /// The messages were rejected or were not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/>. To retry,
    /// publish all of <see cref="WiberApiException.Unacknowledged"/> in one call. After <see cref="WiberErrorCodes.IdConflict"/>,
    /// the other messages are stored.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// A payload does not match its content type, a field is not valid Unicode, the messages were first sent in different
    /// requests, or one of several messages has an <see cref="OutgoingMessage.ExpectedOffset"/>.
    /// </exception>
    public Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        string topic,
        IReadOnlyList<OutgoingMessage> messages,
        Acks? acks = null,
        int? partition = null,
        CancellationToken cancellationToken = default) => ClientTelemetry.RecordsSend
            ? RecordPublishAsync(topic, messages, acks, partition, cancellationToken)
            : PublishCoreAsync(topic, messages, acks, partition, queue: null, cancellationToken);

    private async Task<IReadOnlyList<PublishAnswer>> PublishCoreAsync(
        string topic, IReadOnlyList<OutgoingMessage> messages, Acks? acks, int? partition, QueueRoute? queue,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        if (messages.Count == 0)
        {
            return [];
        }

        if (messages is [{ FirstTry: null } only] && _options.Kafka is null
            && (queue is null ? _publishing?.Find(PreferredNode) is not null : !queue.HasParent))
        {
            return [await PublishCoreAsync(topic, only, acks, partition, queue, cancellationToken).ConfigureAwait(false)];
        }

        string? hint = messages is SplittableMessages and [{ FirstTry: null }, _, ..] ? PublishHint.Splittable : null;
        messages = await CorrectAsync(messages, cancellationToken).ConfigureAwait(false);
        MessageBatchWriter batch = TakeBatchWriter();
        bool isEncoded = _options.Kafka is null
            && queue is not { HasParent: true }
            && EncodedBody.TryEncode(topic, messages, batch);
        long? expectedOffset = isEncoded ? null : FindExpectedOffset(messages);
        PublishBody body = isEncoded ? new PublishBody(batch.Frame(), BatchFrame.MediaType)
            : _options.Kafka is not null ? EncodedBody.Of(topic, messages)
            : PublishBody.Of(messages);
        IReadOnlyList<PublishAnswer> answers = await SendNumberedAsync(
            messages,
            partition,
            identity => ToMessages(topic, acks, queue, identity, body, expectedOffset) with
            {
                JsonBody = isEncoded && queue is not null ? ToJson : null,
                Hint = hint,
            },
            answer => ReadAnswers(answer.Answer, topic, messages, isEncoded ? body : null),
            cancellationToken).ConfigureAwait(false);
        ReturnBatchWriter(batch);

        // The conflicts of children are reported after all of their requests.
        return queue is not { HasParent: true } && IdConflicts.FindError(messages, answers) is { } conflict ? throw conflict : answers;

        PublishBody ToJson()
        {
            isEncoded = false;
            return PublishBody.Of(messages);
        }
    }

    private ApiRequest ToMessages(
        string topic, Acks? acks, QueueRoute? queue, PublishIdentity identity, PublishBody body, long? expectedOffset) => new()
    {
        Method = HttpMethod.Post,
        PathAndQuery = queue?.PathOf(identity.Partition) ?? $"{TopicPath(topic)}/messages{Query(acks, identity.Partition, expectedOffset)}",
        Body = body.Bytes,
        ContentType = body.ContentType,
        Identity = identity,
        Timeout = _options.CallTimeout,
        AttemptTimeout = _options.AttemptTimeout,
    };

    /// <summary>
    /// Sends a publish under the next number of this producer, or that of its first try; waiting for one counts as part of the call.
    /// </summary>
    private async Task<T> SendNumberedAsync<T>(
        IReadOnlyList<OutgoingMessage> messages,
        int? partition,
        Func<PublishIdentity, ApiRequest> describe,
        Func<Attempt, T> read,
        CancellationToken cancellationToken)
    {
        if (FindFirstTry(messages, partition) is { } firstTry)
        {
            return await SendAsync(
                messages, firstTry, describe(firstTry) with { IsResend = true }, read, cancellationToken).ConfigureAwait(false);
        }

        long start = _options.Time.NowMs();
        (PublishWindow window, PublishIdentity identity) = await OpenWindowAsync(messages, cancellationToken).ConfigureAwait(false);
        return await SendOpenAsync(
            messages, window, identity with { Partition = partition }, describe, read, start, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends a publish whose number is open, and closes that.</summary>
    private async Task<T> SendOpenAsync<T>(
        IReadOnlyList<OutgoingMessage> messages,
        PublishWindow window,
        PublishIdentity identity,
        Func<PublishIdentity, ApiRequest> describe,
        Func<Attempt, T> read,
        long start,
        CancellationToken cancellationToken)
    {
        try
        {
            ApiRequest request = describe(identity) with { Start = start };
            return await SendAsync(messages, identity, request, read, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (error.MayBeStored)
        {
            // Nodes remember a producer's last numbers. None is to come behind this one, for it may be sent again much later.
            Interlocked.CompareExchange(ref _window, new PublishWindow(), window);
            window.Retire();
            throw;
        }
        finally
        {
            window.Close(identity.Sequence);
        }
    }

    private async Task<T> SendAsync<T>(
        IReadOnlyList<OutgoingMessage> messages,
        PublishIdentity identity,
        ApiRequest request,
        Func<Attempt, T> read,
        CancellationToken cancellationToken)
    {
        bool wasUnconfirmed = request.IsResend;
        try
        {
            Attempt attempt = await _sender.ExchangeAsync(request with { Limit = _publishLimit }, cancellationToken).ConfigureAwait(false);

            // The rejection of a batch is part of a successful response.
            wasUnconfirmed |= attempt.FollowsUnconfirmed;
            return read(attempt);
        }
        catch (WiberApiException error)
        {
            // Something was answered, and what it says of the messages cannot be known.
            WiberApiException told = error.Code == WiberErrorCodes.InvalidAnswer
                ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, error.Status, error.Message, error)
                : error;
            told.NotePublish(messages, identity, wasUnconfirmed);
            if (told != error)
            {
                throw told;
            }

            throw;
        }
    }

    /// <summary>How the messages were numbered when they were sent first, if they were.</summary>
    private static PublishIdentity? FindFirstTry(IReadOnlyList<OutgoingMessage> messages, int? partition)
    {
        PublishIdentity? first = messages[0].FirstTry;
        if (messages.Any(message => message.FirstTry != first))
        {
            throw new ArgumentException(
                "the messages do not all come from the same failed publish call (their FirstTry values differ); "
                    + "resend the unacknowledged messages of one failed call together, "
                    + "without other messages", nameof(messages));
        }

        return partition is null || first is null || first.Value.Partition == partition
            ? first
            : throw new ArgumentException(
                $"cannot resend to partition {partition}: the partition of the first attempt was "
                    + $"{first.Value.Partition?.ToString(CultureInfo.InvariantCulture) ?? "chosen by the node"}; "
                    + "retry with the original arguments to avoid duplicates",
                nameof(partition));
    }

    private async Task<(PublishWindow Window, PublishIdentity Identity)> OpenWindowAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        CallBudget budget = _sender.Policy.Run(policy => new CallBudget(policy, _options.CallTimeout, policy.Time.Now));
        try
        {
            while (true)
            {
                PublishWindow window = _window;
                Task<PublishIdentity?> opening = _sender.Policy.WaitInQueueAsync(budget, window.TryOpenAsync, cancellationToken);
                if (await opening.ConfigureAwait(false) is { } identity)
                {
                    return (window, identity);
                }
            }
        }
        catch (OperationCanceledException error)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var told = new WiberApiException(
                WiberErrorCodes.Overloaded,
                null,
                $"the message was not sent: the limit of {PublishWindow.Size} publishes since the oldest unacknowledged one was "
                    + "reached; retry later",
                error);
            told.NotePublish(messages, default, isResend: false);
            throw told;
        }
    }

    private static long? FindExpectedOffset(IReadOnlyList<OutgoingMessage> messages) =>
        messages.Count == 1 || messages.All(message => message.ExpectedOffset is null)
            ? messages[0].ExpectedOffset
            : throw new ArgumentException(
                "a message with an expected offset cannot share a request with other messages; publish it alone", nameof(messages));

    private static string Query(Acks? acks, int? partition, long? expectedOffset = null)
    {
        string acksPart = acks switch
        {
            null => "",
            Acks.Quorum => "acks=quorum",
            Acks.Leader => "acks=leader",
            Acks.None => "acks=none",
            _ => throw new ArgumentOutOfRangeException(nameof(acks), acks, null),
        };
        string partitionPart = partition is null ? "" : string.Create(CultureInfo.InvariantCulture, $"partition={partition}");
        string conditionPart =
            expectedOffset is null ? "" : string.Create(CultureInfo.InvariantCulture, $"expectedOffset={expectedOffset}");
        string query = string.Join('&', new[] { acksPart, partitionPart, conditionPart }.Where(part => part.Length > 0));
        return query.Length == 0 ? "" : "?" + query;
    }

    private static IReadOnlyList<PublishAnswer> ReadAnswers(
        ReadOnlySpan<byte> body, string topic, IReadOnlyList<OutgoingMessage> messages, PublishBody? encoded)
    {
        try
        {
            IReadOnlyList<PublishAnswer> answers = encoded is not null && body.StartsWith("{"u8)
                ? PublishSummary.Read(body, topic, messages, encoded.Bytes.Length)
                : PublishAnswerReader.Read(body);
            return answers.Count == messages.Count ? answers : throw NotOfThisApi(null);
        }
        catch (JsonException error)
        {
            throw NotOfThisApi(error);
        }
    }
}

public sealed partial class WiberClient
{
    private const int BatchWritersMax = 16;

    private readonly ConcurrentBag<MessageBatchWriter> _batchWriters = [];

    /// <summary>
    /// Publishes messages to one partition as an encoded batch, for high throughput, and completes when the batch is
    /// acknowledged. The messages are stored atomically at consecutive offsets, and retries within the call never create
    /// duplicates. Payloads are not validated against their content type.
    /// </summary>
    /// <param name="topic">The topic, which is created if it does not exist.</param>
    /// <param name="partition">The zero-based partition.</param>
    /// <param name="messages">1 to 10,000 messages, at most 8 MiB in total. Do not modify them until the call completes.</param>
    /// <param name="acks">The acknowledgement level, or null to use the topic's setting.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The messages might still be stored.</param>
    /// <exception cref="WiberApiException">
    /// The batch was rejected or was not acknowledged in time; see <see cref="WiberApiException.MayBeStored"/> and
    /// <see cref="WiberApiException.Unacknowledged"/>.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The topic name or a message exceeds a limit, or the messages were first sent in different requests. Nothing was sent.
    /// </exception>
    public Task<BatchPublishAnswer> PublishBatchAsync(
        string topic,
        int partition,
        IReadOnlyList<OutgoingMessage> messages,
        Acks? acks = null,
        CancellationToken cancellationToken = default) => SendBatchAsync(topic, partition, messages, acks, headers: null, cancellationToken);

    private async Task<BatchPublishAnswer> PublishBatchCoreAsync(
        string topic, int partition, IReadOnlyList<OutgoingMessage> messages, Acks? acks, Dictionary<string, string>? headers,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        ArgumentOutOfRangeException.ThrowIfZero(messages.Count, nameof(messages));
        messages = await CorrectAsync(messages, cancellationToken).ConfigureAwait(false);
        MessageBatchWriter batch = TakeBatchWriter();
        BatchPublishAnswer answer = await SendNumberedAsync(
            messages,
            partition,
            identity =>
            {
                batch.Begin(topic, partition, identity.Producer, identity.Sequence);
                Encode(batch, messages);
                return new ApiRequest
                {
                    Method = HttpMethod.Post,
                    PathAndQuery = "/v1/batches" + Query(acks, null),
                    Body = batch.Frame(),
                    Headers = headers,
                    ContentType = BatchFrame.MediaType,
                    Timeout = _options.CallTimeout,
                    AttemptTimeout = _options.AttemptTimeout,
                };
            },
            answered => ReadBatchAnswer(answered.Answer),
            cancellationToken).ConfigureAwait(false);
        ReturnBatchWriter(batch);
        if (answer.Conflicts?.ToHashSet() is not { } positions)
        {
            return answer;
        }

        PublishAnswer[] results = [.. messages.Select((message, i) =>
            new PublishAnswer { Topic = topic, Partition = partition, Id = message.Id, PayloadDiffers = positions.Contains(i) })];
        return IdConflicts.FindError(messages, results) is { } conflict ? throw conflict : answer with { Conflicts = null };
    }

    private MessageBatchWriter TakeBatchWriter() => _batchWriters.TryTake(out MessageBatchWriter? used)
        ? used
        : new MessageBatchWriter(headroomBytes: BatchFrame.HeaderBytes);

    /// <summary>Only behind a call that succeeded: an attempt that was given up may still be reading the buffer.</summary>
    private void ReturnBatchWriter(MessageBatchWriter batch)
    {
        if (_batchWriters.Count < BatchWritersMax)
        {
            _batchWriters.Add(batch);
        }
    }

    private static void Encode(MessageBatchWriter batch, IReadOnlyList<OutgoingMessage> messages)
    {
        for (int i = 0; i < messages.Count; i++)
        {
            if (!batch.TryAdd(messages[i].ToContent(), out MessageBatchError error))
            {
                throw new ArgumentException(new MessageBatchProblem(error, i).ToString(), nameof(messages));
            }
        }
    }

    private static BatchPublishAnswer ReadBatchAnswer(byte[] answer) =>
        Read(answer, WiberJsonContext.Default.BatchPublishAnswerArray) switch
        {
            [{ Status: "stored" or "duplicate" or "accepted" } only] => only,
            [var refused] => throw new WiberApiException(refused.Status, null,
                $"the cluster rejected the batch with status \"{refused.Status}\""),
            _ => throw NotOfThisApi(null),
        };
}

public sealed partial class WiberClient
{
    private const string MessagesEnd = "/messages";
    private const string BatchesPath = "/v1/batches";

    /// <summary>
    /// Forwards a request to a node that can serve it, the leader if necessary, and returns the response unchanged with its
    /// body unread. A publish without a producer ID and sequence number gets those of this client, so retries never create
    /// duplicates.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">The token to cancel the operation. A write might still take effect.</param>
    /// <returns>
    /// A response that the caller must dispose. It is successful, or has the results of an <see cref="WiberErrorCodes.IdConflict"/>.
    /// </returns>
    /// <exception cref="WiberApiException">The request was rejected, or no node responded in time.</exception>
    public async Task<HttpResponseMessage> RelayAsync(RelayRequest request, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(request);
        string path = request.PathAndQuery.Split('?')[0];
        bool isPost = request.Method == HttpMethod.Post;
        var passed = new ApiRequest
        {
            Method = request.Method,
            PathAndQuery = request.PathAndQuery,
            Body = request.Body,
            ContentType = request.ContentType ?? (request.Body.IsEmpty ? null : "application/json"),
            Headers = request.Headers,
            Timeout = _options.CallTimeout + request.Wait,
            AttemptTimeout = _options.AttemptTimeout + request.Wait,
            Wait = request.Wait,
            LeavesBody = true,

            // The producers of batches are within them, and may be none.
            IsRepeatable = !(isPost && path == BatchesPath),
            DoneCode = request.Method == HttpMethod.Delete ? GoneCodeOf(path) : null,
        };
        bool isOpenPublish = isPost
            && path.EndsWith(MessagesEnd, StringComparison.Ordinal)
            && !request.Headers.ContainsKey(WiberHeaders.Producer);
        if (!isOpenPublish)
        {
            return await OpenAsync(passed, cancellationToken).ConfigureAwait(false);
        }

        (PublishWindow window, PublishIdentity identity) = await OpenWindowAsync([], cancellationToken).ConfigureAwait(false);
        try
        {
            return await OpenAsync(passed with { Identity = identity, Limit = _publishLimit }, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            window.Close(identity.Sequence);
        }
    }

    /// <summary>What a node says of something that was deleted before; null of paths where nothing is.</summary>
    private static string? GoneCodeOf(string path) => path.Split('/') switch
    {
        ["", "v1", "topics", _] => WiberErrorCodes.UnknownTopic,
        ["", "v1", "topics", _, "messages", _] => WiberErrorCodes.UnknownMessage,
        ["", "v1", "groups", _] => WiberErrorCodes.UnknownGroup,
        _ => null,
    };

    private async Task<HttpResponseMessage> OpenAsync(ApiRequest request, CancellationToken cancellationToken)
    {
        Attempt attempt = await _sender.ExchangeAsync(request, cancellationToken).ConfigureAwait(false);
        if (attempt.IdConflict is { } problem)
        {
            return new HttpResponseMessage(HttpStatusCode.Conflict)
            {
                Content = new ByteArrayContent(problem) { Headers = { ContentType = new("application/problem+json") } },
            };
        }

        // What an attempt without an answer deleted has no answer of its own.
        return attempt.Response ?? (attempt.Outcome == AttemptOutcome.Refused
            ? new HttpResponseMessage(HttpStatusCode.NoContent)
            : throw NotOfThisApi(null));
    }
}
