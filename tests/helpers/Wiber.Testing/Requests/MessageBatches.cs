using System.Buffers;
using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Testing.Requests;

/// <summary>Generates the binary bodies that the OpenAPI document declares as bytes, with correct lengths and checksums.</summary>
internal static class MessageBatches
{
    /// <summary>The node interprets these headers in some topics.</summary>
    private static readonly string[] ReservedHeaders = ["wiber-delayed-topic", "wiber-delayed-until", "wiber-dead-id", "wiber-id", "name"];

    /// <summary>The body of <c>POST /v1/batches</c>.</summary>
    public static byte[] Frames(Episode episode, Choices choices)
    {
        var body = new ArrayBufferWriter<byte>();
        for (int left = Math.Min(choices.Either(1, OddValues.Count), 17); left > 0; left--)
        {
            BatchFrame.Write(body, Batch(episode, choices));
        }

        return body.WrittenSpan.ToArray();
    }

    /// <summary>One request of a connection that was upgraded by <c>GET /v1/publish</c>.</summary>
    public static byte[] PublishRequest(Episode episode, Choices choices)
    {
        byte[] batch = Batch(episode, choices);
        byte[] header = new byte[PublishFrame.RequestHeaderBytes];
        var request = new PublishFrameRequest(1, choices.OneOf<Acks?>(null, Acks.Quorum, Acks.Leader, Acks.None), choices.Chance(0.5), 0);
        PublishFrame.WriteRequestHeader(header, request, batch);
        return [.. header, .. batch];
    }

    /// <summary>The client's writer rejects invalid values, so some batches get one byte changed afterwards.</summary>
    private static byte[] Batch(Episode episode, Choices choices)
    {
        string topic = choices.Either(episode.Topic, OddValues.Text);
        var batch = new MessageBatchWriter();
        ulong producer = unchecked((ulong)choices.Either(0, OddValues.Integer));
        batch.Begin(
            TopicName.TryValidate(topic, out _) ? topic : episode.Topic,
            choices.IsOdd() ? choices.OneOf(1, 2, 255) : 0,
            producer,
            producer == 0 ? 0 : unchecked((ulong)choices.Of(OddValues.Integer)));
        var message = new MessageContent
        {
            TakesBytes = choices.IsPresent(0.3),
            Id = choices.IsOdd() ? choices.Of(OddValues.Bytes) : null,
            Key = choices.IsOdd() ? choices.Of(OddValues.Bytes) : null,
            ContentType = choices.IsOdd() ? choices.OneOf("application/json", "text/plain", "") : null,
            ClientTimestampUs = choices.IsOdd() ? choices.Of(OddValues.Integer) : null,
            Headers = choices.IsOdd() ? [new MessageHeader(choices.OneOf(ReservedHeaders), choices.Of(OddValues.Text))] : [],
            Payload = choices.Either(Encoding.UTF8.GetBytes("payload"), OddValues.Bytes),
        };
        if (!batch.TryAdd(message, out _))
        {
            batch.TryAdd(new MessageContent { Payload = "payload" }, out _);
        }

        byte[] bytes = batch.Body.ToArray();
        if (choices.IsOdd())
        {
            bytes[choices.Between(0, Math.Min(bytes.Length, 64) - 1)] = unchecked((byte)choices.Of(OddValues.Integer));
        }

        return bytes;
    }
}
