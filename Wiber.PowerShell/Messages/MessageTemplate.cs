using System.Collections;
using System.Management.Automation;
using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Makes messages of the objects that come through a pipeline.</summary>
/// <param name="payloads">Writes the payloads.</param>
/// <param name="warnOnce">Is told what of an object is not sent: the kind, and the words for the first of this kind.</param>
internal sealed class MessageTemplate(PayloadWriter payloads, Action<string, string> warnOnce)
{
    /// <summary>The parameter of the payload, where that is not the object itself.</summary>
    public const string PayloadParameter = "InputObject";

    private static readonly string[] ContentParameters =
    [
        PayloadParameter,
        nameof(Message.Key),
        nameof(Message.Sender),
        nameof(Message.Recipient),
        nameof(Message.Headers),
        nameof(Message.ContentType),
        nameof(Message.ClientTimestamp),
        nameof(SendWiberMessageCommand.Delay),
        nameof(SendWiberMessageCommand.At),
        ConditionArgument.Parameter,
    ];

    /// <summary>
    /// Makes a message: of a message a copy, of an object with a property Payload what its properties say, else of a payload.
    /// </summary>
    /// <param name="input">The object.</param>
    /// <param name="given">What was given for parts of it; that goes before what the object says.</param>
    /// <exception cref="CommandException">No message can be made of it.</exception>
    /// <returns>The message; null for an empty line of a table.</returns>
    public OutgoingMessage? Make(object? input, MessageArguments given)
    {
        MessageRow? row = MessageRow.Of(input);
        if (row?.IsEmptyLine is true)
        {
            warnOnce(nameof(row.IsEmptyLine), "Empty table rows are not sent.");
            return null;
        }

        OutgoingMessage parts = ReadParts(row, given);
        Message? original = row?.Original;
        bool isReplaced = given.TryGet(PayloadParameter, out object? payload);
        payload = isReplaced ? payload : row?.Value(nameof(Message.Payload));
        bool hasSamePayload = original is not null && MessageEdits.HasSamePayload(payload, original);
        if (parts.Id is not null && !given.TryGet(nameof(Message.Id), out _) && IsChangedCopy(row!, parts, given, hasSamePayload))
        {
            // With the original's ID, the topic would discard it as a duplicate.
            parts = parts with { Id = null };
        }

        Message? stored = (Argument.Base(input) as WiberMessage)?.Stored;
        parts = parts with { Clock = parts.Timestamp == stored?.ClientTimestamp ? stored?.GetClock() : null };
        if (isReplaced || (stored is not null && !hasSamePayload))
        {
            return ReplacePayload(parts, payload, keepsType: given.TryGet(nameof(Message.ContentType), out _));
        }

        if (stored is not null)
        {
            return parts with
            {
                Payload = stored.IsPayloadNull ? default : stored.GetBytes(),
                IsPayloadNull = stored.IsPayloadNull,
                IsCopy = true,
            };
        }

        if (row is { IsFullCopy: true } && (row.HasPayload
            ? hasSamePayload && row.Has("Value") && !MessageEdits.HasSamePayload(row.Value("Value"), original!)
            : row.Has("Value") || row.Has(nameof(WiberMessage.Preview))))
        {
            throw CommandException.InvalidArgument(
                "Value and Preview are copies of Payload; edit Payload, or exclude all three",
                "Use -Payload { $_ } to send the whole object.",
                input);
        }

        if (row?.HasPayload is not true)
        {
            RequireColumns(row?.OnlyColumn, input, "use -Payload { $_ }");
            return WithPayload(parts, input);
        }

        if (row[ConditionArgument.Parameter] is not null && !given.TryGet(ConditionArgument.Parameter, out _))
        {
            throw CommandException.InvalidArgument(
                "the ExpectedOffset property requires -ExpectedOffset { $_.ExpectedOffset }",
                "Use -Payload { $_ } to send the whole object.",
                input);
        }

        if (row.Rest.ToArray() is { Length: > 0 } rest)
        {
            warnOnce(
                nameof(row.Rest),
                $"These properties are not sent: {string.Join(", ", rest)}. If an object has a Payload property, its value is the payload. "
                + "Use -Payload { $_ } to send the whole object.");
        }

        RequireNoLostBytes(row, nameof(Message.Payload), input);
        if (!given.TryGet(nameof(Message.Key), out _))
        {
            RequireNoLostBytes(row, nameof(Message.Key), input);
        }

        // Export-Csv writes a Boolean as True or False, which is not JSON.
        return WithPayload(
            parts,
            Argument.Base(row.Payload) is ("True" or "False") and string flag && PayloadForm.IsJson(parts.ContentType)
                ? bool.Parse(flag)
                : row.Payload);
    }

    /// <summary>Sets a new payload. Unless <paramref name="keepsType"/> is true, the content type remains only if it fits.</summary>
    public OutgoingMessage ReplacePayload(OutgoingMessage parts, object? payload, bool keepsType)
    {
        OutgoingMessage replaced = WithPayload(parts with { ContentType = null }, payload);
        return keepsType || Fits(parts.ContentType, replaced) ? replaced with { ContentType = parts.ContentType } : replaced;
    }

    /// <summary>
    /// Whether the row has the ID of a stored message from which it differs. An export has no original to compare with, so only the
    /// parameters count.
    /// </summary>
    private static bool IsChangedCopy(MessageRow row, OutgoingMessage parts, MessageArguments given, bool hasSamePayload) =>
        row.Original is { } original
            ? ReadText(row[nameof(Message.Id)]) == original.Id
                && (given.TryGet(ConditionArgument.Parameter, out _) || !(hasSamePayload && MessageEdits.HasSameParts(parts, original)))
            : row[nameof(Message.Offset)] is not null && ContentParameters.Any(name => given.TryGet(name, out _));

    /// <summary>Export-Csv writes a byte array as its type name, which must not be sent in place of the data.</summary>
    private static void RequireNoLostBytes(MessageRow row, string column, object? input)
    {
        if (Argument.Base(row[column]) is "System.Byte[]")
        {
            throw CommandException.InvalidArgument(
                $"the {column} column contains \"System.Byte[]\" instead of the data, because Export-Csv cannot save bytes",
                "Save binary messages with Export-Clixml, and read them with Import-Clixml.",
                input);
        }
    }

    /// <summary>Headers of a table; null for none.</summary>
    /// <exception cref="CommandException">It is no table, or two names are the same as text, such as 1 and '1'.</exception>
    public static IReadOnlyDictionary<string, string>? ReadHeaders(object? value)
    {
        if (Argument.Base(value) is not IDictionary table)
        {
            return value is null ? null : throw CommandException.InvalidArgument(
                $"\"{value}\" is not a hashtable of headers", "Specify headers as a hashtable, such as @{ source = 'web' }.", value);
        }

        if (table.Count == 0)
        {
            return null;
        }

        var headers = new Dictionary<string, string>(table.Count, StringComparer.Ordinal);
        foreach (DictionaryEntry each in table)
        {
            string name = LanguagePrimitives.ConvertTo<string>(each.Key);
            if (!headers.TryAdd(name, TextTransformationAttribute.Read(each.Value)))
            {
                throw CommandException.InvalidArgument(
                    $"header \"{name}\" is specified more than once", "Use unique names. The keys 1 and '1' are the same name.", table);
            }
        }

        return headers;
    }

    /// <summary>Lines of a file that were not taken apart would be sent as they are, and look like data.</summary>
    private void RequireColumns(string? onlyColumn, object? input, string remedy)
    {
        const string Help = "Specify the column separator with Import-Csv -Delimiter, or skip the lines above the header: Get-Content FILE "
            + "| Select-Object -Skip 1 | ConvertFrom-Csv.";
        if (onlyColumn?.AsSpan().IndexOfAny(";\t|,=`") >= 0)
        {
            // So do all lines behind it.
            throw new CommandException(
                new Failure(
                    "InvalidArgument",
                    ErrorCategory.InvalidArgument,
                    $"{Help} To send the object unchanged, {remedy}.",
                    EndsPipeline: true),
                $"the object has a single column, \"{onlyColumn}\"; the table was probably not split into columns",
                input);
        }

        if (onlyColumn?.Contains(' ', StringComparison.Ordinal) is true)
        {
            warnOnce(
                nameof(RequireColumns), $"An object has a single column, \"{onlyColumn}\", which may be the title line of a table. {Help}");
        }
    }

    /// <summary>Creates a job whose payload is the whole object, or returns null for an empty row of a table.</summary>
    /// <exception cref="CommandException">The object cannot be a payload.</exception>
    public OutgoingMessage? CreateJob(object? input, MessageArguments arguments, bool isPiped)
    {
        MessageRow? row = MessageRow.Of(input);
        if (row is not null && (isPiped ? row.HasOnlyBlankCells : row.IsBlank))
        {
            warnOnce(nameof(row.IsBlank), "Empty table rows start no job.");
            return null;
        }

        RequireColumns(row?.OnlyColumn, input, "pass it as a hashtable");
        return ReplacePayload(ReadParts(row: null, arguments.For(input, warnOnce)), input, keepsType: false);
    }

    /// <summary>Reads every field except the payload.</summary>
    public OutgoingMessage ReadParts(MessageRow? row, MessageArguments given)
    {
        object? Find(string name) => given.TryGet(name, out object? value) ? value : row?.HasPayload is true ? row[name] : null;
        var key = KeyArgument.Read(Find(nameof(Message.Key)));
        var message = new OutgoingMessage
        {
            Payload = default,
            Id = given.TryGet(nameof(Message.Id), out object? id) ? ReadText(id) : ReadId(row),
            Key = key.Text,
            KeyBytes = key.Bytes,
            Sender = ReadText(Find(nameof(Message.Sender))),
            Recipient = ReadText(Find(nameof(Message.Recipient))),
            ContentType = ReadText(Find(nameof(Message.ContentType))),
            Timestamp = ReadTime(Find(nameof(Message.ClientTimestamp))),
            Delay = DeliveryArgument.ReadDelay(given),
            DeliverAt = DeliveryArgument.ReadTime(given),
        };

        return HeaderArgument.AddTo(
            message,
            given.TryGet(nameof(Message.Headers), out object? headers)
                ? headers
                : ChooseHeaders(Find(nameof(Message.HeaderList)), row));
    }

    /// <summary>Prefers the list, which also has binary, null and repeated headers. In a CSV row, both are JSON.</summary>
    private object? ChooseHeaders(object? list, MessageRow? row)
    {
        object? table = row?[nameof(Message.Headers)];

        // A received list is read-only, so only the table can have been edited.
        if (Argument.Base(list) is HeaderCollection received && (table is not null || row!.Has(nameof(Message.Headers))))
        {
            object? shown = Argument.Base(ReadTable(table));
            return shown is IDictionary edited ? new HeaderCollection(received.Original, edited) : shown;
        }

        object? texts = Argument.Base(ReadTable(table));
        string? cell = Argument.Base(list) as string;
        list = cell is null ? list : HeaderText.ReadList(cell, texts);

        // ReadList has compared the cells of a CSV row, in which an empty Headers cell selects the list.
        if (list is not null && row is { IsFullCopy: true } && (cell is null || !row.Has(nameof(Message.Headers)))
            && !MessageHeader.ToTexts(HeaderArgument.Read(list)).ToHashSet().SetEquals(MessageHeader.ToTexts(HeaderArgument.Read(texts))))
        {
            throw CommandException.InvalidArgument(
                "the columns Headers and HeaderList differ; exclude HeaderList, or add -Headers { $_.HeaderList }",
                "To use only the Headers column, add Select-Object -ExcludeProperty HeaderList to the pipeline.",
                list);
        }

        return list ?? texts;
    }

    /// <summary>Reads a table of headers that is given as JSON text, or as the output of ConvertFrom-Json.</summary>
    private object? ReadTable(object? value)
    {
        if (Argument.Base(value) is PSCustomObject)
        {
            var table = new Dictionary<string, string>();
            foreach (PSPropertyInfo each in PSObject.AsPSObject(value).Properties)
            {
                table.TryAdd(each.Name, TextTransformationAttribute.Read(each.Value));
            }

            return table;
        }

        if (Argument.Base(value) is not string text)
        {
            return value;
        }

        try
        {
            return JsonSerializer.Deserialize<Dictionary<string, string>>(text);
        }
        catch (JsonException)
        {
            warnOnce(
                nameof(ReadTable),
                $"Headers are not sent: \"{text}\" is neither a hashtable such as @{{ source = 'web' }} "
                + "nor JSON such as {\"source\":\"web\"}.");
            return null;
        }
    }

    /// <summary>An object with an offset is a stored message, or an export of one, so its ID may be a generated one.</summary>
    private static string? ReadId(MessageRow? row)
    {
        string? id = row?.HasPayload is true ? ReadText(row[nameof(Message.Id)]) : null;
        if (!DefaultMessageId.IsMatch(id) || row![nameof(Message.Offset)] is null
            || bool.TrueString.Equals(ReadText(row[nameof(Message.IdIsExplicit)]), StringComparison.OrdinalIgnoreCase))
        {
            return id;
        }

        string? hybridTime = ReadText(row[nameof(WiberMessage.HybridTime)] ?? row[nameof(Message.Hlc)]);
        DateTimeOffset? timestamp = hybridTime is null && Argument.Unwrap(row[nameof(Message.Timestamp)]) is { } value
            && InstantTransformationAttribute.TryRead(value, DateTimeOffset.UtcNow, out DateTimeOffset time) ? time : null;
        return DefaultMessageId.ForCopy(id, ReadText(row[nameof(Message.Topic)]), hybridTime, timestamp);
    }

    private static string? ReadText(object? value) => value is null ? null : TextTransformationAttribute.Read(value);

    private static DateTimeOffset? ReadTime(object? value) => Argument.Unwrap(value) switch
    {
        null or "" => null,
        { } plain when InstantTransformationAttribute.TryRead(plain, DateTimeOffset.UtcNow, out DateTimeOffset time) => time,
        _ => throw CommandException.InvalidArgument(
            $"\"{value}\" is not a valid timestamp", "Specify ClientTimestamp as a timestamp such as 2026-01-31T12:00:00Z.", value),
    };

    private OutgoingMessage WithPayload(OutgoingMessage parts, object? payload)
    {
        if (payloads.IsNull(payload))
        {
            return parts with { IsPayloadNull = true };
        }

        (byte[] bytes, string? contentType, string? types) = payloads.Write(payload);
        OutgoingMessage message = parts with { Payload = bytes, ContentType = parts.ContentType ?? contentType };
        message = types is null ? message : message.WithHeaders(new MessageHeader(PayloadTypes.Header, types));
        if (IsMisread(message))
        {
            warnOnce(
                nameof(IsMisread),
                "The text contains characters that indicate a file was read with the wrong encoding. Windows PowerShell writes files in "
                + "the Windows code page. Read them with Get-Content or Import-Csv and -Encoding ansi, or a code page number such as "
                + "1252.");
        }

        return message;
    }

    /// <summary>
    /// True where the sign stands for what could not be read, or text has zeros in it, as UTF-16 has that was taken for UTF-8.
    /// </summary>
    private static bool IsMisread(OutgoingMessage message) =>
        (message.ContentType != PayloadWriter.BytesType && message.Payload.Span.IndexOf("\uFFFD"u8) >= 0)
        || (PayloadForm.IsText(message.ContentType) && message.Payload.Span.Contains((byte)0))
        || ((string?[])[message.Key, message.Sender, message.Recipient]).Any(text => text?.Contains('\uFFFD') is true);

    /// <summary>Whether a payload that takes the place of another one may be of its type: XML stays XML, JSON only if it still is.</summary>
    private static bool Fits(string? contentType, OutgoingMessage payload) => payload.ContentType is null && contentType is not null
        && (PayloadForm.IsText(contentType) || (PayloadForm.IsJson(contentType) && IsJson(payload.Payload)));

    private static bool IsJson(ReadOnlyMemory<byte> text)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(text);
            return true;
        }
        catch (JsonException)
        {
            return false;
        }
    }
}
