using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using Wiber.Protocol.Text;
using Wiber.Tui.CommandLine;

namespace Wiber.Tui.Verbs;

/// <summary>The option that says when messages count as acknowledged.</summary>
internal static class AcksOption
{
    public static Option<string?> Create(string description)
    {
        var option = new Option<string?>("--acks") { Description = description, HelpName = "quorum|leader|none" };
        option.AcceptOnlyFromAmong("quorum", "leader", "none");
        return option;
    }

    /// <summary>What was given; null if nothing was.</summary>
    public static Acks? Read(string? given) => given switch
    {
        "quorum" => Acks.Quorum,
        "leader" => Acks.Leader,
        "none" => Acks.None,
        _ => null,
    };
}

/// <summary>The option <c>--consistency</c> of verbs that read once. <see cref="CommandContext.Consistency"/> has its value.</summary>
internal static class ConsistencyOption
{
    public static Option<string?> Create()
    {
        var option = new Option<string?>("--consistency")
        {
            Description = "linearizable includes everything acknowledged before the read, or fails. leader and local may be stale, and "
                + "local works without a majority. Default: linearizable.",
            HelpName = "local|leader|linearizable",
        };
        option.AcceptOnlyFromAmong("local", "leader", "linearizable");
        return option;
    }
}

/// <summary>The option <c>--header NAME=VALUE</c>, which may be repeated.</summary>
internal static class HeaderOption
{
    public static Option<Dictionary<string, string>?> Create(string description) => new("--header", "-H")
    {
        Description = description,
        HelpName = "NAME=VALUE",
        Arity = ArgumentArity.OneOrMore,
        AllowMultipleArgumentsPerToken = false,
        CustomParser = Parse,
    };

    private static Dictionary<string, string>? Parse(ArgumentResult result)
    {
        var headers = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (Token token in result.Tokens)
        {
            int equals = token.Value.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                result.AddError($"--header must have the form NAME=VALUE, not \"{token.Value}\"");
                return null;
            }

            if (!headers.TryAdd(token.Value[..equals], token.Value[(equals + 1)..]))
            {
                result.AddError($"--header {token.Value[..equals]} is specified more than once");
                return null;
            }
        }

        return headers;
    }
}

/// <summary>The option <c>--key-base64 BASE64</c>, for keys that are no text.</summary>
internal static class KeyBytesOption
{
    public const string OneKey = "--key and --key-base64 cannot be used together; specify only one";

    public static Option<ReadOnlyMemory<byte>?> Create(string description) => new("--key-base64")
    {
        Description = description,
        HelpName = "BASE64",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            byte[] bytes = new byte[text.Length];
            if (Convert.TryFromBase64String(text, bytes, out int count))
            {
                return bytes.AsMemory(0, count);
            }

            result.AddError($"--key-base64 \"{text}\" is not valid base64");
            return null;
        },
    };
}

/// <summary>The options of <c>wiber receive|history</c> that say which messages are wanted.</summary>
internal sealed class FilterOptions
{
    private readonly Option<int?> _partition =
        NumberOption.Partition("Only this partition. Default: all partitions, in the order in which messages were stored.");
    private readonly Option<string?> _sender = Text("--sender", "NAME", "Only messages from this sender.", "-s");
    private readonly Option<string?> _recipient = Text("--recipient", "NAME", "Only messages for this recipient.", "-r");
    private readonly Option<string?> _key = Text("--key", "KEY", "Only messages with this key.", "-k");
    private readonly Option<ReadOnlyMemory<byte>?> _keyBytes =
        KeyBytesOption.Create("Only messages with this binary key, given in base64.");

    private readonly Option<string?> _id = Text("--id", "ID", "Only the message with this ID.");
    private readonly Option<string?> _text = Text(
        "--text", "TEXT", "Only messages that contain this text, ignoring case.");

    private readonly Option<Dictionary<string, string>?> _headers =
        HeaderOption.Create("Only messages with this header. Can be repeated.");

    private readonly Option<DateTimeOffset?> _until = Time("--until", "Only messages before this time.");

    private readonly Option<bool> _current = new("--current")
    {
        Description = "Only current values: the latest message of each key, unless it is a tombstone. Requires a compacted topic.",
    };

    public IEnumerable<Option> All => [_partition, _sender, _recipient, _key, _keyBytes, _id, _headers, _text, _until, _current];

    public void AddTo(Command verb)
    {
        verb.AddOptions(All);
        verb.Validators.Add(result =>
        {
            if (result.GetResult(_key) is not null && result.GetResult(_keyBytes) is not null)
            {
                result.AddError(KeyBytesOption.OneKey);
            }
        });
    }

    public int? Partition(ParseResult arguments) => arguments.GetValue(_partition);

    public MessageFilter Read(ParseResult arguments) => new()
    {
        Sender = arguments.GetValue(_sender),
        Recipient = arguments.GetValue(_recipient),
        Key = arguments.GetValue(_key),
        KeyBytes = arguments.GetValue(_keyBytes),
        Id = arguments.GetValue(_id),
        Headers = arguments.GetValue(_headers),
        Text = arguments.GetValue(_text),
        Until = arguments.GetValue(_until),
        Current = arguments.GetValue(_current),
    };

    /// <summary>An option that is a time: RFC 3339, or how long ago, such as 90s or 2h.</summary>
    public static Option<DateTimeOffset?> Time(string name, string description) => new(name)
    {
        Description = $"{description} Use an RFC 3339 timestamp (2026-01-31T12:00:00Z) or an age (90s, 2h).",
        HelpName = "TIME",
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (ParseTime(text, DateTimeOffset.UtcNow) is { } time)
            {
                return time;
            }

            result.AddError($"{name} must be a timestamp such as 2026-01-31T12:00:00Z, or an age such as 90s or 2h, not \"{text}\"");
            return null;
        },
    };

    /// <summary>Parses a timestamp or an age. Returns null for other text, and for an age that reaches back before the year 1.</summary>
    public static DateTimeOffset? ParseTime(string text, DateTimeOffset now) =>
        Quantity.TryParseTime(text, out long ms) && ms < now.UtcTicks / TimeSpan.TicksPerMillisecond ? now - TimeSpan.FromMilliseconds(ms)
        : InstantText.TryParseTyped(text, DateTimeStyles.AssumeLocal, out DateTimeOffset time) ? time
        : null;

    private static Option<string?> Text(string name, string helpName, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = helpName };
}

/// <summary>The options of <c>wiber receive</c> that say in which order messages come.</summary>
internal sealed class OrderOptions
{
    private const string ByTime = "timestamp";
    private const long WindowMsMax = 60_000;

    private readonly Option<string?> _order = new("--order")
    {
        Description = "log is the order in which messages were stored. timestamp sorts by sender timestamp, corrected for the sender's "
            + "clock offset if it reported one, and marks messages that arrive too late to be sorted. Default: log.",
        HelpName = "log|timestamp",
    };

    private readonly Option<long?> _window = NumberOption.Time(
        "--window", WindowMsMax,
        "With --order timestamp: how long to buffer a message to wait for messages with earlier timestamps, up to 1m. "
            + "Default: 5s.");

    public OrderOptions() => _order.AcceptOnlyFromAmong("log", ByTime);

    public IEnumerable<Option> All => [_order, _window];

    public void AddTo(Command verb)
    {
        verb.AddOptions(_order, _window);
    }

    /// <summary>Adds an error if they contradict each other.</summary>
    public void Check(CommandResult result)
    {
        // Not its value: one that is none of the choices would throw.
        bool isByTime = result.GetResult(_order)?.Tokens is [{ Value: ByTime }];
        if (result.GetResult(_window) is not null && !isByTime)
        {
            result.AddError("--window requires --order timestamp");
        }
    }

    /// <summary>The order of timestamps, or nothing for that of the log.</summary>
    public TimestampOrder? Read(ParseResult arguments)
    {
        if (arguments.GetValue(_order) != ByTime)
        {
            return null;
        }

        return arguments.GetValue(_window) is { } windowMs
            ? new TimestampOrder { Window = TimeSpan.FromMilliseconds(windowMs) }
            : new TimestampOrder();
    }
}
