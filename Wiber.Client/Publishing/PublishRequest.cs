using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Client.Transport;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Publishing;

/// <summary>Encodes one publish, and decodes its response. <see cref="Producer"/> does everything else.</summary>
internal abstract class PublishRequest<TResult>(PublishTarget target)
{
    public PublishTarget Target => target;

    /// <summary>Whether a single message may use a <see cref="PublishConnection"/>.</summary>
    public virtual bool MayPipeline => false;

    /// <summary>Completes an HTTP request that has its method and timeouts.</summary>
    /// <exception cref="ArgumentException">A message cannot be encoded.</exception>
    public abstract ApiRequest Encode(ApiRequest request, IReadOnlyList<OutgoingMessage> messages, PublishIdentity identity, MessageBatchWriter buffer);

    /// <exception cref="WiberApiException">The response is invalid, or reports a rejection or an ID conflict.</exception>
    public abstract TResult Decode(Attempt response, IReadOnlyList<OutgoingMessage> messages);
}

/// <summary>A publish to a topic or a queue, with one result for each message.</summary>
internal sealed class MessagesRequest(PublishTarget target, bool isForKafka) : PublishRequest<IReadOnlyList<PublishAnswer>>(target)
{
    /// <summary>The size of the body if it is an encoded batch, whose response can be a <see cref="PublishSummary"/>.</summary>
    private int? _encodedBytes;

    public override bool MayPipeline => !isForKafka && Target.Parent is null;

    public override ApiRequest Encode(ApiRequest request, IReadOnlyList<OutgoingMessage> messages, PublishIdentity identity, MessageBatchWriter buffer)
    {
        string path = Target.IsQueue ? $"{WiberClient.QueuePath(Target.Name)}/jobs" : $"{WiberClient.TopicPath(Target.Name)}/messages";
        string query = (Target with { Partition = identity.Partition }).FormatQuery(FindExpectedOffset(messages));
        PublishBody body;
        if (isForKafka)
        {
            body = EncodedBody.Of(Target.Name, messages);
        }
        else if (Target.Parent is null && EncodedBody.TryEncode(Target.Name, messages, buffer))
        {
            body = new PublishBody(buffer.Frame(), BatchFrame.MediaType);
            _encodedBytes = body.Bytes.Length;
        }
        else
        {
            body = EncodeJson(messages);
        }

        return request with
        {
            PathAndQuery = path + query,
            Body = body.Bytes,
            ContentType = body.ContentType,
            Identity = identity,
            JsonBody = Target.IsQueue && _encodedBytes is not null ? () => EncodeJson(messages) : null,
        };
    }

    public override IReadOnlyList<PublishAnswer> Decode(Attempt response, IReadOnlyList<OutgoingMessage> messages)
    {
        IReadOnlyList<PublishAnswer> results = response.Published is { } pipelined ? [pipelined] : Read(response.Answer, messages);

        // The conflicts of children are reported after all of their requests.
        return Target.Parent is null && IdConflicts.FindError(messages, results) is { } conflict ? throw conflict : results;
    }

    private long? FindExpectedOffset(IReadOnlyList<OutgoingMessage> messages)
    {
        long? expected = messages.FirstOrDefault(message => message.ExpectedOffset is not null)?.ExpectedOffset;
        if (expected is not null && Target.IsQueue)
        {
            throw new ArgumentException("a job cannot have an expected offset, because the topic of a queue is not compacted", nameof(messages));
        }

        return expected is null || messages.Count == 1
            ? expected
            : throw new ArgumentException("a message with an expected offset cannot share a request with other messages; publish it alone", nameof(messages));
    }

    private PublishBody EncodeJson(IReadOnlyList<OutgoingMessage> messages)
    {
        _encodedBytes = null;
        return messages is [var only] ? PublishBody.Of(only) : PublishBody.Of(messages);
    }

    private IReadOnlyList<PublishAnswer> Read(ReadOnlySpan<byte> body, IReadOnlyList<OutgoingMessage> messages)
    {
        try
        {
            IReadOnlyList<PublishAnswer> results = _encodedBytes is { } bytes && body.StartsWith("{"u8)
                ? PublishSummary.Read(body, Target.Name, messages, bytes)
                : PublishAnswerReader.Read(body);
            return results.Count == messages.Count ? results : throw WiberClient.NotOfThisApi(null);
        }
        catch (JsonException error)
        {
            throw WiberClient.NotOfThisApi(error);
        }
    }
}

/// <summary>A publish of one batch to one partition, which is stored whole or not at all.</summary>
internal sealed class BatchRequest(PublishTarget target, IReadOnlyDictionary<string, string>? headers = null) : PublishRequest<BatchPublishAnswer>(target)
{
    public override ApiRequest Encode(ApiRequest request, IReadOnlyList<OutgoingMessage> messages, PublishIdentity identity, MessageBatchWriter buffer)
    {
        buffer.Begin(Target.Name, Target.Partition!.Value, identity.Producer, identity.Sequence);
        EncodedBody.AddAll(buffer, messages);
        return request with
        {
            PathAndQuery = WiberClient.BatchesPath + (Target with { Partition = null }).FormatQuery(),
            Body = buffer.Frame(),
            ContentType = BatchFrame.MediaType,
            Headers = headers,
        };
    }

    public override BatchPublishAnswer Decode(Attempt response, IReadOnlyList<OutgoingMessage> messages)
    {
        BatchPublishAnswer batch = WiberClient.Read(response.Answer, WiberJsonContext.Default.BatchPublishAnswerArray) switch
        {
            [{ Status: "stored" or "duplicate" or "accepted" } only] => only,
            [var rejected] => throw new WiberApiException(rejected.Status, null, $"the cluster rejected the batch with status \"{rejected.Status}\""),
            _ => throw WiberClient.NotOfThisApi(null),
        };
        if (batch.Conflicts?.ToHashSet() is not { } positions)
        {
            return batch;
        }

        PublishAnswer[] results = [.. messages.Select((message, i) =>
            new PublishAnswer { Topic = Target.Name, Partition = batch.Partition, Id = message.Id, PayloadDiffers = positions.Contains(i) })];
        return IdConflicts.FindError(messages, results) is { } conflict ? throw conflict : batch with { Conflicts = null };
    }
}
