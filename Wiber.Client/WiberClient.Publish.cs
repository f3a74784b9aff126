using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Client.Publishing;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// Publishes messages in one request, in their order, and returns when all are acknowledged: all are stored or none. However
    /// often the call has to send them, they are stored once; another call is as with a single message.
    /// </summary>
    /// <param name="topic">The topic, made if it does not exist.</param>
    /// <param name="messages">The messages; nodes limit their number and size.</param>
    /// <param name="acks">When they count as acknowledged; null for what the topic says.</param>
    /// <param name="partition">The partition; null lets the node choose.</param>
    /// <param name="cancellationToken">Gives up. The messages may have been stored.</param>
    /// <returns>An answer for each message, in their order.</returns>
    /// <exception cref="WiberApiException">
    /// Refused, or not acknowledged in time: see <see cref="WiberApiException.MayBeStored"/>. Send again what
    /// <see cref="WiberApiException.Unacknowledged"/> has, all of it together.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// A payload is not what its content type says, a field is not valid Unicode, or the messages had different first tries.
    /// </exception>
    public async Task<IReadOnlyList<PublishAnswer>> PublishAsync(
        string topic,
        IReadOnlyList<OutgoingMessage> messages,
        Acks? acks = null,
        int? partition = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(messages);
        if (messages.Count == 0)
        {
            return [];
        }

        messages = await CorrectAsync(messages, cancellationToken).ConfigureAwait(false);

        PublishBody body = _options.Kafka is not null ? EncodedBody.Of(topic, messages) : PublishBody.Of(messages);
        return await SendNumberedAsync(
            messages,
            partition,
            identity => ToMessages(topic, acks, identity, body),
            answer => ReadAnswers(answer.Answer) is var answers && answers.Count == messages.Count
                ? answers
                : throw NotOfThisApi(null),
            cancellationToken).ConfigureAwait(false);
    }

    private ApiRequest ToMessages(string topic, Acks? acks, PublishIdentity identity, PublishBody body) => new()
    {
        Method = HttpMethod.Post,
        PathAndQuery = $"{TopicPath(topic)}/messages{Query(acks, identity.Partition)}",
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

        long start = Environment.TickCount64;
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
            ApiRequest request = describe(identity);
            TimeSpan left = request.Timeout - TimeSpan.FromMilliseconds(Environment.TickCount64 - start);
            request = request with { Timeout = left > TimeSpan.Zero ? left : TimeSpan.Zero };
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
        try
        {
            return read(await _sender.ExchangeAsync(request with { Limit = _publishLimit }, cancellationToken).ConfigureAwait(false));
        }
        catch (WiberApiException error)
        {
            // Something was answered, and what it says of the messages cannot be known.
            WiberApiException told = error.Code == WiberErrorCodes.InvalidAnswer
                ? new WiberApiException(WiberErrorCodes.OutcomeUnknown, error.Status, error.Message, error)
                : error;
            told.NotePublish(messages, identity, request.IsResend);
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
                "messages that were sent before are sent again with those of the same first try, and no others", nameof(messages));
        }

        return partition is null || first is null || first.Value.Partition == partition
            ? first
            : throw new ArgumentException(
                $"the first try went to partition {first.Value.Partition?.ToString(CultureInfo.InvariantCulture) ?? "of the node's choice"}; "
                + "in another one the messages could be stored twice",
                nameof(partition));
    }

    private async Task<(PublishWindow Window, PublishIdentity Identity)> OpenWindowAsync(
        IReadOnlyList<OutgoingMessage> messages, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(_options.CallTimeout);
        try
        {
            while (true)
            {
                PublishWindow window = _window;
                if (await window.TryOpenAsync(deadline.Token).ConfigureAwait(false) is { } identity)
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
                $"an earlier publish of this client is still open after {PublishWindow.Size} later ones; this one was not sent",
                error);
            told.NotePublish(messages, default, isResend: false);
            throw told;
        }
    }

    private static string Query(Acks? acks, int? partition)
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
        string query = string.Join('&', new[] { acksPart, partitionPart }.Where(part => part.Length > 0));
        return query.Length == 0 ? "" : "?" + query;
    }

    /// <summary>Answers come as an array or, like the messages they are for, one a line.</summary>
    private static IReadOnlyList<PublishAnswer> ReadAnswers(ReadOnlySpan<byte> body)
    {
        ReadOnlySpan<byte> rest = body.Trim("\r\n\t "u8);
        if (rest.StartsWith("["u8))
        {
            return Read(rest, WiberJsonContext.Default.PublishAnswerArray);
        }

        var answers = new List<PublishAnswer>();
        while (rest.Length > 0)
        {
            int end = rest.IndexOf((byte)'\n');
            answers.Add(Read(end < 0 ? rest : rest[..end], WiberJsonContext.Default.PublishAnswer));
            rest = end < 0 ? [] : rest[(end + 1)..];
        }

        return answers;
    }
}

public sealed partial class WiberClient
{
    private const int BatchWritersMax = 16;

    private readonly ConcurrentBag<MessageBatchWriter> _batchWriters = [];

    /// <summary>
    /// Publishes messages of a partition as one encoded batch and returns when it is acknowledged: for throughput. They are stored
    /// all or none, one behind the other, and once however often the call has to send the batch. A payload is taken as it is.
    /// </summary>
    /// <param name="topic">The topic, made if it does not exist.</param>
    /// <param name="partition">The partition, from 0.</param>
    /// <param name="messages">1 to 10,000 messages, 8 MiB together; not to be changed before this returns.</param>
    /// <param name="acks">When they count as acknowledged; null for what the topic says.</param>
    /// <param name="cancellationToken">Gives up. The messages may have been stored.</param>
    /// <exception cref="WiberApiException">
    /// Refused, or not acknowledged in time: see <see cref="WiberApiException.MayBeStored"/> and
    /// <see cref="WiberApiException.Unacknowledged"/>.
    /// </exception>
    /// <exception cref="ArgumentException">
    /// The topic's name or a message breaks a limit, or the messages had different first tries; none was sent.
    /// </exception>
    public async Task<BatchPublishAnswer> PublishBatchAsync(
        string topic,
        int partition,
        IReadOnlyList<OutgoingMessage> messages,
        Acks? acks = null,
        CancellationToken cancellationToken = default)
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
                    ContentType = BatchFrame.MediaType,
                    Timeout = _options.CallTimeout,
                    AttemptTimeout = _options.AttemptTimeout,
                };
            },
            answered => ReadBatchAnswer(answered.Answer),
            cancellationToken).ConfigureAwait(false);
        ReturnBatchWriter(batch);
        return answer;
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
            [var refused] => throw new WiberApiException(refused.Status, null, "the batch was refused when it was applied"),
            _ => throw NotOfThisApi(null),
        };
}

public sealed partial class WiberClient
{
    private const string MessagesEnd = "/messages";
    private const string BatchesPath = "/v1/batches";

    /// <summary>
    /// Passes a request on to whichever node can answer it, the leader where only it can, and gives that node's answer as it is,
    /// its body unread. A publish without a producer and sequence of its own gets this client's, so that it is stored once
    /// however often it has to be sent.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Gives up; a write may have been done.</param>
    /// <returns>An answer of success; the caller disposes of it.</returns>
    /// <exception cref="WiberApiException">Refused, or not answered in time.</exception>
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

        // What an attempt without an answer deleted has no answer of its own.
        return attempt.Response ?? (attempt.Outcome == AttemptOutcome.Refused
            ? new HttpResponseMessage(HttpStatusCode.NoContent)
            : throw NotOfThisApi(null));
    }
}
