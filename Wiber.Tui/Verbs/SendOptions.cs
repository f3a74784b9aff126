using System.CommandLine;
using System.Globalization;
using Wiber.Admin.Importing;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The arguments and options of <c>wiber send</c>, and the message they describe.</summary>
internal sealed class SendOptions
{
    public const string PlainRemedy = "; if each line is itself a payload, replace --ndjson with --content-type application/json";

    public Argument<string> Topic { get; } = new("TOPIC")
    {
        Description = "The topic. The first message creates it.",
    };

    public Argument<string?> Text { get; } = new("TEXT")
    {
        Description = "The payload. If omitted, each line of standard input is sent as a message.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public Option<FileInfo?> File { get; } = new("--file", "-f")
    {
        Description = "Send the content of a file as one message, as application/octet-stream if it is not UTF-8 text. "
            + "To convert UTF-16, add a text or JSON --content-type.",
        HelpName = "PATH",
    };

    public Option<string?> Id { get; } = new("--id")
    {
        Description = "The message ID, used for deduplication: a message sent again with the same ID is stored once.",
        HelpName = "ID",
    };

    public Option<bool> KeepFirst { get; } = new("--keep-first")
    {
        Description = "If an ID belongs to an earlier message with another payload, keep that message without an error.",
    };

    public Option<string?> Key { get; } = new("--key", "-k") { Description = "The message's key.", HelpName = "KEY" };

    public Option<ReadOnlyMemory<byte>?> KeyBytes { get; } = KeyBytesOption.Create("A binary message key, in base64.");

    public Option<bool> Null { get; } = new("--null")
    {
        Description = "Send a null payload (a tombstone), which Kafka applications treat as a deletion of the key.",
    };

    public Option<string?> Sender { get; } = new("--sender", "-s") { Description = "The sender name.", HelpName = "NAME" };

    public Option<string?> Recipient { get; } = new("--recipient", "-r") { Description = "The recipient name.", HelpName = "NAME" };

    public Option<string?> ContentType { get; } = new("--content-type", "-t")
    {
        Description = "The media type of the payload. With application/json, the payload must be a single JSON value. Default: text.",
        HelpName = "TYPE",
    };

    public Option<Dictionary<string, string>?> Headers { get; } = HeaderOption.Create("A header to add. Can be repeated.");

    public Option<long?> Delay { get; } = NumberOption.Time(
        "--delay", PlannedDelivery.DelayMax,
        "Delay delivery by this long, such as 90s, 10m or 7d, up to 366d. The message is stored immediately.");

    public Option<DateTimeOffset?> At { get; } = new("--at")
    {
        Description = "Deliver the message at this time, such as 2026-01-31T12:00:00Z. A time without an offset is local.",
        HelpName = "TIME",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (InstantText.TryParseTyped(text, DateTimeStyles.AssumeLocal, out DateTimeOffset time) && !InstantText.IsPastTimeOfDay(text))
            {
                return time;
            }

            result.AddError($"--at must be a timestamp such as 2026-01-31T12:00:00Z, not \"{text}\"; for a relative time, use --delay");
            return null;
        },
    };

    public Option<long?> ExpectedOffset { get; } = NumberOption.Whole(
        "--expected-offset", OutgoingMessage.NoValue, long.MaxValue,
        "Store the message only if this is the current offset of its key, or, for -1, if the key has no value. Otherwise, "
            + "fail with condition_failed. Requires a compacted topic.");

    public Option<bool> Ndjson { get; } = new("--ndjson")
    {
        Description = "Read standard input as one JSON message per line, or as a JSON array of messages. Each has a payload, and "
            + "optionally id, key, sender, recipient, headers, contentType, encoding, timestamp, or any other field that wiber receive "
            + "--json prints.",
    };

    public Option<int?> Partition { get; } =
        NumberOption.Partition("The partition. Default: chosen by key, or round-robin without a key.");

    public Option<string?> Acks { get; } = AcksOption.Create(
        "When a message is acknowledged: once it is on disk on a majority of nodes (quorum), on disk on the leader (leader), or received "
        + "by the leader (none). Default: the topic's setting, initially quorum.");

    /// <exception cref="CommandException">The payload does not match its content type.</exception>
    public static void RequireValidPayload(OutgoingMessage message)
    {
        if (PayloadCheck.Find(message.Payload.Span, message.ContentType) is { } problem)
        {
            throw new CommandException(ExitCode.Usage, $"invalid payload: {problem}");
        }
    }

    public void AddTo(Command verb)
    {
        verb.Arguments.Add(Topic);
        verb.Arguments.Add(Text);
        verb.AddOptions(
            File, Null, Ndjson, Id, KeepFirst, Key, KeyBytes, Sender, Recipient, ContentType, Headers, Delay, At, ExpectedOffset, Partition,
            Acks);
        AddRules(verb);
    }

    /// <summary>Rejects the combinations of options that contradict each other.</summary>
    public void AddRules(Command verb)
    {
        verb.Validators.Add(result =>
        {
            bool hasText = result.GetResult(Text) is { Tokens.Count: > 0 };
            bool hasFile = result.GetResult(File) is not null;
            bool isNull = result.GetResult(Null) is not null;
            if (hasText && hasFile)
            {
                result.AddError("TEXT and --file cannot be used together; specify only one payload");
            }

            if (isNull && (hasText || hasFile))
            {
                result.AddError("--null sends a message without a payload; it cannot be used with TEXT or --file");
            }

            if ((hasText || hasFile || isNull) && result.GetResult(Ndjson) is not null)
            {
                result.AddError("--ndjson reads messages from standard input; it cannot be used with TEXT, --file or --null");
            }

            if (!hasText && !hasFile && !isNull && result.GetResult(Id) is not null)
            {
                result.AddError("--id identifies a single message; it requires TEXT, --file or --null");
            }

            if (!hasText && !hasFile && !isNull && result.GetResult(ExpectedOffset) is not null)
            {
                result.AddError("--expected-offset applies to a single message; it requires TEXT, --file or --null");
            }

            if (result.GetResult(Key) is not null && result.GetResult(KeyBytes) is not null)
            {
                result.AddError(KeyBytesOption.OneKey);
            }

            if (result.GetResult(Delay) is not null && result.GetResult(At) is not null)
            {
                result.AddError("--delay and --at cannot be used together; specify only one delivery time");
            }
        });
    }

    /// <summary>The message but for its payload.</summary>
    public OutgoingMessage Template(ParseResult arguments) => new()
    {
        Payload = ReadOnlyMemory<byte>.Empty,
        Id = arguments.GetValue(Id),
        KeepFirst = arguments.GetValue(KeepFirst),
        Key = arguments.GetValue(Key),
        KeyBytes = arguments.GetValue(KeyBytes),
        Sender = arguments.GetValue(Sender),
        Recipient = arguments.GetValue(Recipient),
        ContentType = arguments.GetValue(ContentType),
        Headers = arguments.GetValue(Headers),
        Delay = arguments.GetValue(Delay) is { } ms ? TimeSpan.FromMilliseconds(ms) : null,
        DeliverAt = arguments.GetValue(At),
    };

    /// <summary>When messages count as sent.</summary>
    public Acks? ReadAcks(ParseResult arguments) => AcksOption.Read(arguments.GetValue(Acks));
}
