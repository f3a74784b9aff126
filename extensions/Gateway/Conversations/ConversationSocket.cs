using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Reading;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Gateway.Sockets;

namespace Wiber.Gateway.Conversations;

/// <summary><c>/ws/{convo}</c>: what is said in a conversation from now on.</summary>
internal sealed class ConversationSocket(GatewayContext gateway)
{
    public Task HandleAsync(HttpContext context)
    {
        SocketSession.Require(context);
        string topic = ConversationName.Of(context);
        return SocketSession.RunAsync(context, gateway, (socket, ending) => ServeAsync(topic, socket, ending));
    }

    private async Task ServeAsync(string topic, TextSocket socket, CancellationToken cancellationToken)
    {
        try
        {
            // Found before the word is given: what is said right behind it is not passed over.
            FetchStart start = await FindEndAsync(topic, cancellationToken);
            await socket.SendAsync(new SocketEvent("connected").ToJson(), cancellationToken);
            var reader = new TopicReader(new ClusterSource(gateway.Client, topic), Ignore);
            await foreach (Message message in reader.FollowAsync(start, cancellationToken))
            {
                var said = new SocketEvent("message") { Payload = HistoryMessage.Of(message, "MSG") };
                await socket.SendAsync(said.ToJson(), cancellationToken);
            }
        }
        catch (WiberApiException error)
        {
            await socket.SendAsync(new SocketEvent("error") { Detail = error.Detail }.ToJson(), cancellationToken);
            throw new ProblemException(GatewayProblem.Of(error));
        }
    }

    private async Task<FetchStart> FindEndAsync(string topic, CancellationToken cancellationToken)
    {
        try
        {
            FetchAnswer end = await gateway.Client.FetchAsync(
                topic, FetchStart.Latest, limit: 1, consistency: ReadConsistency.Local, cancellationToken: cancellationToken);
            return FetchStart.At(end.GetPosition());
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
        {
            return FetchStart.Earliest;
        }
    }

    /// <summary>An election passes by itself; a conversation is only a little late then.</summary>
    private static void Ignore(string problem)
    {
    }
}

/// <summary>What is stored of what somebody says.</summary>
internal static class ConversationText
{
    private const int SenderCharsMax = 200;

    /// <summary>One line, with the sender in front if there is one.</summary>
    /// <exception cref="ProblemException">There is nothing to say, or the sender's name is too long.</exception>
    public static string Compose(string? sender, string? message)
    {
        string text = OneLine(message);
        if (text.Length == 0)
        {
            throw new ProblemException(GatewayProblem.Invalid("\"message\" is missing or empty; it must be a string"));
        }

        string name = OneLine(sender);
        return name.Length > SenderCharsMax
            ? throw new ProblemException(GatewayProblem.Invalid($"\"sender\" exceeds the limit of {SenderCharsMax} characters; "
                + "use a shorter name"))
            : name.Length == 0 ? text : $"{name}: {text}";
    }

    /// <summary>The text without blanks around it and with spaces for line breaks.</summary>
    public static string OneLine(string? text) => (text ?? "").ReplaceLineEndings(" ").Trim();
}

/// <summary>A message of a conversation: in its history, and without <see cref="Display"/> as an event.</summary>
internal sealed record HistoryMessage
{
    private const double UsPerMs = 1_000;
    private const double MsPerSecond = 1_000;

    /// <summary><c>HISTORY</c>, or <c>MSG</c> for one that was just stored.</summary>
    public required string Kind { get; init; }

    public required string Topic { get; init; }

    [JsonPropertyName("message_id")]
    public required string MessageId { get; init; }

    public required long Offset { get; init; }

    /// <summary>Seconds since 1970: the sender's clock, or the leader's if it gave none.</summary>
    public required double Timestamp { get; init; }

    /// <summary>The same, corrected by what the sender said of its clock.</summary>
    [JsonPropertyName("corrected_ts")]
    public required double? CorrectedTimestamp { get; init; }

    /// <summary>The hybrid logical clock as one number: microseconds in the upper 52 bits, count in the lower 12.</summary>
    [JsonPropertyName("logical_time")]
    public required ulong? LogicalTime { get; init; }

    [JsonPropertyName("clock_type")]
    public required string? ClockType { get; init; }

    /// <summary>The text, with its sender in front where it came with one.</summary>
    public required string Text { get; init; }

    /// <summary>A line for people.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Display { get; init; }

    public static HistoryMessage Of(Message message, string kind)
    {
        ulong? logicalTime = LogicalTimeOf(message.Hlc);
        return new HistoryMessage
        {
            Kind = kind,
            Topic = message.Topic,
            MessageId = message.Id ?? "",
            Offset = message.Offset,
            Timestamp = Seconds(message.ClientTimestamp ?? message.Timestamp) ?? 0,
            CorrectedTimestamp = Seconds(message.CorrectedTimestamp),
            LogicalTime = logicalTime,
            ClockType = logicalTime is null ? null : "hlc",
            Text = message.GetText(),
        };
    }

    /// <summary>The message as a history shows it.</summary>
    public HistoryMessage WithDisplay() => this with
    {
        Display = string.Create(CultureInfo.InvariantCulture, $"[{Timestamp:F3}] {Text}"),
    };

    private static double? Seconds(DateTimeOffset? time) =>
        (time - DateTimeOffset.UnixEpoch)?.Ticks / TimeSpan.TicksPerMicrosecond / UsPerMs / MsPerSecond;

    /// <summary>Puts <c>microseconds.count</c> together as nodes keep it.</summary>
    private static ulong? LogicalTimeOf(JsonElement? hlc)
    {
        const int countBits = 12;
        string[] parts = hlc is { ValueKind: JsonValueKind.String } text ? text.GetString()!.Split('.') : [];
        return parts.Length == 2
            && ulong.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ulong microseconds)
            && ulong.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out ulong count)
                ? (microseconds << countBits) | count
                : null;
    }
}
