using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Proxy;

/// <summary>
/// Answers a read with the beginning of each message, for a request that says in a header how much of it. A page of messages of a
/// megabyte each would take its reader's link for many seconds otherwise. Nodes know nothing of it, so any build of them will do.
/// </summary>
internal static class HeadsAnswer
{
    private const string CharsMaxHeader = "Wiber-Payload-Chars-Max";
    private const string MessagesEnd = "/messages";

    /// <summary>How much of each payload is wanted; null for all of it, or where the request is no read.</summary>
    public static int? CharsMaxOf(HttpRequest request) =>
        HttpMethods.IsGet(request.Method)
        && request.Path.Value!.EndsWith(MessagesEnd, StringComparison.Ordinal)
        && int.TryParse(request.Headers[CharsMaxHeader], NumberStyles.None, CultureInfo.InvariantCulture, out int charsMax)
            ? charsMax
            : null;

    /// <summary>Writes what a node answered to the read.</summary>
    public static async Task WriteAsync(HttpContext context, HttpResponseMessage answer, int charsMax)
    {
        await using Stream body = await answer.Content.ReadAsStreamAsync(context.RequestAborted);
        (ReadOnlyMemory<byte> json, IReadOnlyDictionary<int, PayloadBeginning> beginnings) = LongPayloads.TakeOut(
            await JsonAnswer.ReadAllAsync(context, body, answer.Content.Headers.ContentLength, GatewayLimits.AnswerBytesMax), charsMax);
        ReadAnswer<Message> read = JsonSerializer.Deserialize(json.Span, ReadJsonContext.Default.ReadAnswerMessage)!;
        int? topicNumber = TopicPosition.Parse(read.Cursor ?? "").TopicNumber;
        var heads = new ReadAnswer<MessageHead>
        {
            Messages = [.. read.Messages.Select((message, i) =>
                MessageHead.Of(message, charsMax, beginnings.GetValueOrDefault(i)) with { TopicNumber = topicNumber })],
            NextOffset = read.NextOffset,
            EndOffset = read.EndOffset,
            Cursor = read.Cursor,
            History = read.History,
            Complete = read.Complete,
            Before = read.Before,
        };
        await JsonAnswer.WriteAsync(context, heads, ReadJsonContext.Default.ReadAnswerMessageHead);
    }
}

/// <summary>The answer to a read; what it does not say is left out.</summary>
internal sealed record ReadAnswer<T>
{
    public required IReadOnlyList<T> Messages { get; init; }

    public long? NextOffset { get; init; }

    public long? EndOffset { get; init; }

    public string? Cursor { get; init; }

    public string? History { get; init; }

    public bool? Complete { get; init; }

    public string? Before { get; init; }
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    MaxDepth = LongPayloads.DepthMax,
    Converters = [typeof(TimestampConverter)])]
[JsonSerializable(typeof(ReadAnswer<Message>))]
[JsonSerializable(typeof(ReadAnswer<MessageHead>))]
internal sealed partial class ReadJsonContext : JsonSerializerContext;
