using System.Globalization;
using System.Text;
using Wiber.Client.Messages;

namespace Wiber.Tui.Handlers;

/// <summary>
/// What a program that handles a message finds in its environment. All names begin with <c>WIBER_MESSAGE_</c> or
/// <c>WIBER_HEADER_</c>, so that no message can set what other programs heed, such as PATH.
/// </summary>
internal static class MessageEnvironment
{
    /// <summary>Longer headers are left out, as are those behind the first <see cref="HeadersMax"/>: systems bound the environment.</summary>
    public const int HeaderCharsMax = 4_096;

    public const int HeadersMax = 64;

    private const string MessagePrefix = "WIBER_MESSAGE_";
    private const string HeaderPrefix = "WIBER_HEADER_";

    /// <summary>Puts a message in the place of the one that was there before.</summary>
    public static void Set(IDictionary<string, string?> environment, Message message, string group)
    {
        foreach (string stale in environment.Keys.Where(IsOfMessage).ToArray())
        {
            environment.Remove(stale);
        }

        Add("TOPIC", message.Topic);
        Add("PARTITION", message.Partition.ToString(CultureInfo.InvariantCulture));
        Add("OFFSET", message.Offset.ToString(CultureInfo.InvariantCulture));
        Add("GROUP", group);
        Add("ATTEMPT", message.Attempt.ToString(CultureInfo.InvariantCulture));
        Add("ID", message.Id);
        Add("JOB", message.JobName);
        Add("RUN_ID", message.Run?.Id);
        Add("RUN_STATE", message.Run?.State);
        Add("RUN_DONE", message.Run?.Done.ToString(CultureInfo.InvariantCulture));
        Add("RUN_DEAD", message.Run?.Dead.ToString(CultureInfo.InvariantCulture));
        Add("RUN_CANCELLED", message.Run?.Cancelled.ToString(CultureInfo.InvariantCulture));
        Add("KEY", message.Key);
        Add("KEY_BASE64", message.KeyBytes is { } key ? Convert.ToBase64String(key.Span) : null);
        Add("SENDER", message.Sender);
        Add("RECIPIENT", message.Recipient);
        Add("CONTENT_TYPE", message.DeclaredType);
        Add("TIMESTAMP", message.Timestamp is { } time ? TimestampConverter.ToText(time) : null);
        Add("IS_NULL", message.IsPayloadNull ? "true" : null);
        foreach (MessageHeader header in message.GetHeaders().Take(HeadersMax))
        {
            if (header.FindText() is { Length: <= HeaderCharsMax } text && !text.Contains('\0', StringComparison.Ordinal))
            {
                environment[NameOf(header.Name)] = text;
            }
        }

        void Add(string name, string? value)
        {
            if (value is not null && !value.Contains('\0', StringComparison.Ordinal))
            {
                environment[MessagePrefix + name] = value;
            }
        }
    }

    /// <summary>
    /// The variable of a header: A to Z and digits, <c>_</c> for everything else. Of several headers that come to the same name, the
    /// last one counts.
    /// </summary>
    public static string NameOf(string header)
    {
        var name = new StringBuilder(HeaderPrefix, HeaderPrefix.Length + header.Length);
        foreach (char letter in header)
        {
            name.Append(char.IsAsciiLetterOrDigit(letter) ? char.ToUpperInvariant(letter) : '_');
        }

        return name.ToString();
    }

    private static bool IsOfMessage(string name) =>
        name.StartsWith(MessagePrefix, StringComparison.OrdinalIgnoreCase)
        || name.StartsWith(HeaderPrefix, StringComparison.OrdinalIgnoreCase);
}
