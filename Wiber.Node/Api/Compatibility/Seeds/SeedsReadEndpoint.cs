using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Compatibility.Seeds;

/// <summary>
/// <c>GET /messages</c> and <c>POST /sync</c>: the messages, in the order of their numbers, which is
/// the same on every node. One answer has 10,000 messages or 8 MiB at most.
/// </summary>
internal sealed class SeedsReadEndpoint(MessageBroker broker, NodeLimits limits, ReadGate gate)
{
    private const int SinceBytesMax = 64 * 1024;

    /// <summary>A page: <c>{"messages", "next_after"}</c>; go on with <c>after=next_after</c>.</summary>
    public async Task HandleMessagesAsync(HttpContext context)
    {
        SeedsQuery query = SeedsQuery.Read(context.Request.Query);
        TopicReadResult result = await ReadAsync(context, query.Filter, query.Limit, query.After ?? 0);
        await WriteAsync(context, result, json => WriteNext(json, result, query));
    }

    /// <summary>What came after a number: <c>{"messages"}</c>.</summary>
    public async Task HandleSyncAsync(HttpContext context)
    {
        using RequestBody body = await RequestBody.ReadAsync(
            context.Request, limits.RequestBytes, context.RequestAborted, SinceBytesMax);
        long since = SeedMessageReader.ReadSince(body.Memory);
        await WriteAsync(context, await ReadAsync(context, ReadFilter.None, ApiLimits.MessagesMax, since), static _ => { });
    }

    private async Task<TopicReadResult> ReadAsync(HttpContext context, ReadFilter filter, int messagesMax, long after)
    {
        try
        {
            await gate.PassReadAsync(context, (SeedsTopic.Name, SeedsTopic.Partition));
        }
        catch (ProblemException error) when (error.Problem.Code == WiberErrorCodes.NoLeader)
        {
            // This API replaces the detail of no_leader with a fixed text about writes.
            throw new ProblemException(Problem.NotReady(error.Problem.Detail));
        }

        limits.RequireAnswerRoom(Caller.Of(context.Request));
        var read = new TopicRead
        {
            Topic = SeedsTopic.Name,
            Partition = SeedsTopic.Partition,
            Filter = filter,
            SkipsCopy = SentBackRule.SkipAll,
            MessagesMax = messagesMax,
            BytesMax = ApiLimits.AnswerBytesMax,
        };

        // The message with the number n has the offset n - 1, so behind n begins with offset n.
        return broker.Read(read, TopicCursor.At(SeedsTopic.Partition, Math.Max(after, 0)));
    }

    private async Task WriteAsync(HttpContext context, TopicReadResult result, Action<Utf8JsonWriter> writeEnd)
    {
        using MemoryUse held = limits.HoldAnswer(Caller.Of(context.Request), result.Messages);
        await MessageListAnswer.WriteAsync(context.Response, result.Messages, SeedMessageWriter.Write, writeEnd);
    }

    /// <summary>
    /// The number of the last message, or the one given if there is none. A read that ended early, because little of what it
    /// looked through matched, goes on where it ended.
    /// </summary>
    private static void WriteNext(Utf8JsonWriter json, TopicReadResult result, SeedsQuery query)
    {
        bool endedEarly = !result.IsComplete && result.Messages.Count < query.Limit;
        long? next = endedEarly ? result.Next[SeedsTopic.Partition]
            : result.Messages.Count > 0 ? SeedsTopic.Seq(result.Messages[^1].Offset)
            : query.After;
        JsonText.WriteNumber(json, "next_after"u8, next);
    }
}

/// <summary>The parameters of <c>GET /messages</c>. Others are passed over.</summary>
/// <param name="Limit">At most so many messages, 1 to <see cref="ApiLimits.MessagesMax"/>.</param>
/// <param name="After">Only messages with a higher number, if it is given.</param>
/// <param name="Filter">Which messages.</param>
internal sealed record SeedsQuery(int Limit, long? After, ReadFilter Filter)
{
    private const int LimitDefault = 50;

    /// <exception cref="ProblemException">A number is none.</exception>
    public static SeedsQuery Read(IQueryCollection query)
    {
        BigInteger limit = Number(query, "limit", "limit must be positive integer") ?? LimitDefault;
        if (limit < 1 || limit > long.MaxValue)
        {
            throw new ProblemException(Problem.InvalidArgument("limit must be positive integer"));
        }

        BigInteger? after = Number(query, "after", "after must be integer");
        return new SeedsQuery(
            (int)BigInteger.Min(limit, ApiLimits.MessagesMax),
            after is { } given ? (long)BigInteger.Clamp(given, long.MinValue, long.MaxValue) : null,
            new ReadFilter { Sender = Text(query, "sender"), Recipient = Text(query, "recipient") });
    }

    /// <summary>A whole number of any length.</summary>
    private static BigInteger? Number(IQueryCollection query, string name, string problem)
    {
        if (!query.TryGetValue(name, out Microsoft.Extensions.Primitives.StringValues text))
        {
            return null;
        }

        return BigInteger.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out BigInteger number)
            ? number
            : throw new ProblemException(Problem.InvalidArgument(problem));
    }

    /// <summary>A field of a form that was left empty asks for nothing.</summary>
    private static byte[]? Text(IQueryCollection query, string name) =>
        query[name].ToString() is { Length: > 0 } text ? Encoding.UTF8.GetBytes(text) : null;
}

/// <summary>Writes stored messages as the rows of the seeds' API.</summary>
internal static class SeedMessageWriter
{
    /// <summary>
    /// <c>{"seq", "msg_id", "sender", "recipient", "payload", "ts", "original_ts", "corrected_ts", "receive_ts",
    /// "correction_metadata"}</c>. Times are seconds since 1970: the sender's twice, then corrected, and
    /// the leader's.
    /// </summary>
    public static void Write(Utf8JsonWriter json, StoredMessage stored)
    {
        MessageView message = stored.Open();
        double originalTs = OriginalTs(stored, message);
        double leaderTs = SeedsTopic.Seconds(stored.TimestampUs);
        json.WriteStartObject();
        json.WriteNumber("seq"u8, SeedsTopic.Seq(stored.Offset));
        json.WriteString("msg_id"u8, stored.Id(message, stackalloc byte[MessageId.BytesMax]));
        MessageJsonWriter.WriteField(json, "sender"u8, message, MessageFields.Sender, message.Sender);
        MessageJsonWriter.WriteField(json, "recipient"u8, message, MessageFields.Recipient, message.Recipient);
        PayloadJson.Write(json, message);
        json.WriteNumber("ts"u8, originalTs);
        json.WriteNumber("original_ts"u8, originalTs);
        json.WriteNumber("corrected_ts"u8, CorrectedTs(stored, message));
        json.WriteNumber("receive_ts"u8, leaderTs);
        json.WriteStartObject("correction_metadata"u8);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    public static SeedsDelivery ToDelivery(StoredMessage stored)
    {
        SeedsForcedMessage message = ToForced(stored);
        return new SeedsDelivery(message.MsgId, message.CorrectedTimestamp, message.Sender);
    }

    public static SeedsSample ToSample(StoredMessage stored)
    {
        SeedsForcedMessage message = ToForced(stored);
        return new SeedsSample(message.MsgId, message.CorrectedTimestamp, message.Sender, OriginalTs(stored, stored.Open()));
    }

    public static SeedsForcedMessage ToForced(StoredMessage stored)
    {
        MessageView message = stored.Open();
        return new SeedsForcedMessage(
            Encoding.UTF8.GetString(stored.Id(message, stackalloc byte[MessageId.BytesMax])),
            CorrectedTs(stored, message),
            message.Has(MessageFields.Sender) ? Encoding.UTF8.GetString(message.Sender) : null,
            message.Has(MessageFields.Recipient) ? Encoding.UTF8.GetString(message.Recipient) : null);
    }

    /// <summary>The sender's time, or the leader's if the sender gave none.</summary>
    public static double OriginalTs(StoredMessage stored, in MessageView message) =>
        SeedsTopic.Seconds(message.ClientTimestampUs ?? stored.TimestampUs);

    /// <summary>The sender's time, corrected by what it said of its clock; the leader's if it gave none.</summary>
    public static double CorrectedTs(StoredMessage stored, in MessageView message) =>
        SeedsTopic.Seconds(CorrectedTime.Of(stored, message).TimestampUs);
}
