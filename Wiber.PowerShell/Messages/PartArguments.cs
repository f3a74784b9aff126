using System.Collections;
using System.Management.Automation;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Messages;

/// <summary>A key as scripts have it: a text, or bytes.</summary>
/// <param name="Text">The key as text; null if it is bytes, or none.</param>
/// <param name="Bytes">The key as bytes; null if it is text, or none.</param>
internal readonly record struct KeyArgument(string? Text, byte[]? Bytes)
{
    public static KeyArgument Read(object? value) => Scalars.Unwrap(value) is not { } plain ? default
        : PayloadWriter.CopyBytes(plain) is { } bytes ? new KeyArgument(null, bytes)
        : new KeyArgument(Scalars.ToText(value), null);
}

/// <summary>
/// Headers as scripts have them: a table such as <c>@{ source = 'web' }</c>, or a list as the HeaderList of a message.
/// </summary>
internal static class HeaderArgument
{
    private const string NameProperty = "Name";
    private const string ValueProperty = "Value";

    /// <summary>Adds headers to a message, as a table if that can hold them.</summary>
    /// <exception cref="CommandException">They are neither, or two names of a table are the same as text, such as 1 and
    /// '1'.</exception>
    public static OutgoingMessage AddTo(OutgoingMessage message, object? value)
    {
        MessageHeader[] headers = Read(value);
        if (headers.Length == 0)
        {
            return message;
        }

        IReadOnlyDictionary<string, string> texts = MessageHeader.ToTexts(headers);
        return texts.Count == headers.Length ? message with { Headers = texts } : message with { HeaderList = headers };
    }

    public static MessageHeader[] Read(object? value) => Argument.Base(value) switch
    {
        null => [],
        IDictionary table => ReadTable(table),
        IEnumerable list and not string => [.. list.Cast<object?>().Select(each => ReadOne(each, value))],

        // A script block returns a list of one header as that header.
        _ => [ReadOne(value, value)],
    };

    public static MessageHeader[] ReadTable(IDictionary table)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        var headers = new List<MessageHeader>(table.Count);
        foreach (DictionaryEntry each in table)
        {
            string name = Scalars.ToText(each.Key);
            if (!names.Add(name))
            {
                throw CommandException.InvalidArgument(
                    $"header \"{name}\" is specified more than once", "Use unique names. The keys 1 and '1' are the same name.", table);
            }

            // Where a table has nothing for a name, that was an empty text before there were others.
            headers.Add(Make(name, Scalars.Unwrap(each.Value) is null ? "" : each.Value));
        }

        return [.. headers];
    }

    private static MessageHeader ReadOne(object? item, object? all)
    {
        PSObject? properties = Argument.Base(item) is null or string or ValueType ? null : PSObject.AsPSObject(item);
        return properties?.Properties[NameProperty]?.Value is { } name && properties.Properties[ValueProperty] is { } value
            ? Make(Scalars.ToText(name), value.Value)
            : throw Wrong(all);
    }

    private static MessageHeader Make(string name, object? value) =>
        Scalars.Unwrap(value) is not { } plain ? MessageHeader.OfBytes(name, null)
        : PayloadWriter.CopyBytes(plain) is { } bytes ? MessageHeader.OfBytes(name, bytes)
        : new MessageHeader(name, Scalars.ToText(value));

    private static CommandException Wrong(object? value) => CommandException.InvalidArgument(
        $"\"{value}\" is not a hashtable or list of headers",
        "Specify headers as a hashtable, such as @{ source = 'web' }, or as a list like the HeaderList property of a message.",
        value);
}

/// <summary>When a message is delivered, as scripts say it: only if they are asked, for any object may have a property of these names.</summary>
internal static class DeliveryArgument
{
    /// <exception cref="CommandException">It is no duration, or longer than a delay may be.</exception>
    public static TimeSpan? ReadDelay(MessageArguments given)
    {
        if (!given.TryGet(nameof(SendWiberMessageCommand.Delay), out object? value) || value is null)
        {
            return null;
        }

        return DurationTransformationAttribute.TryRead(Argument.Unwrap(value), out TimeSpan delay)
            && delay >= TimeSpan.Zero
            && delay <= PlannedDelivery.DelayMax
                ? delay
                : throw CommandException.InvalidArgument(
                    $"\"{value}\" is not a valid delay; write a duration such as 90s, 10m, 12h or 7d, up to 366d", "Specify a unit.", value);
    }

    /// <exception cref="CommandException">It is no time, or there is a delay too.</exception>
    public static DateTimeOffset? ReadTime(MessageArguments given)
    {
        if (!given.TryGet(nameof(SendWiberMessageCommand.At), out object? value) || value is null)
        {
            return null;
        }

        if (given.TryGet(nameof(SendWiberMessageCommand.Delay), out object? delay) && delay is not null)
        {
            throw CommandException.InvalidArgument("-Delay and -At cannot be used together", "Specify only one of them.", value);
        }

        // How long ago something was, as other times may be given, is no time to come.
        object? plain = Argument.Unwrap(value);
        return plain is not TimeSpan
            && !(plain is string text && (Quantity.TryParseTime(text, out _) || InstantText.IsPastTimeOfDay(text)))
            && InstantTransformationAttribute.TryRead(plain, DateTimeOffset.UtcNow, out DateTimeOffset time)
                ? time
                : throw CommandException.InvalidArgument(
                $"\"{value}\" is not a valid timestamp for -At; write a date and a time such as 2026-01-31T12:00, or use -Delay",
                "Specify a timestamp, or use -Delay for a relative time.",
                value);
    }
}
