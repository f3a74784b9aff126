using System.Collections;
using System.Management.Automation;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.Protocol.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Makes messages of the objects that come through a pipeline.</summary>
/// <param name="payloads">Writes the payloads.</param>
internal sealed class MessageTemplate(PayloadWriter payloads)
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

    private static readonly OutgoingMessage NoParts = new() { Payload = default };

    /// <summary>Whether the objects come from a pipeline, which may have read them from a file.</summary>
    public bool IsPiped { get; init; }

    /// <inheritdoc cref="MessageRow.Of"/>
    public MessageRow? ReadRow(object? input) => MessageRow.Of(input, payloads.Lister);

    /// <summary>Whether it is an empty row of a table, as a spreadsheet saves for formatted cells.</summary>
    public bool IsEmpty(MessageRow? row) =>
        row is not null && (row.HasPayload ? row.IsEmptyLine : IsPiped && row.Properties?.Length > 1 && row.HasOnlyBlankCells);

    /// <summary>
    /// Makes a message: of a message a copy, of an object with a property Payload what its properties say, else of a payload.
    /// </summary>
    /// <param name="input">The object.</param>
    /// <param name="row">The result of <see cref="ReadRow"/> for the object.</param>
    /// <param name="given">What was given for parts of it; that goes before what the object says.</param>
    /// <param name="topic">The destination, or null if the command has no such parameter.</param>
    /// <exception cref="CommandException">No message can be made of it.</exception>
    /// <returns>The message; null for an empty line of a table.</returns>
    public OutgoingMessage? Make(object? input, MessageRow? row, MessageArguments given, string? topic)
    {
        if (row?.IsEmptyLine is true)
        {
            return null;
        }

        OutgoingMessage parts = ReadParts(row, given);
        Message? original = row?.Original;
        bool isReplaced = given.TryGet(PayloadParameter, out object? payload);
        if (!isReplaced && row is { HasPayload: true } && row.FindRest(topic).ToArray() is { Length: > 0 } rest)
        {
            string remedy = Argument.Base(input) is WiberMessage
                ? "add it to the payload instead: ForEach-Object { $_.Payload | Add-Member NAME VALUE -Force; $_ }"
                : "use -Payload { $_ } to send the whole object, or -Payload { $_.Payload } to send only that property";
            throw CommandException.InvalidArgument(
                $"the object has a Payload property, so {string.Join(", ", rest)} would not be sent; {remedy}",
                "An object with a Payload property describes a message, and can have only the fields of one.",
                input);
        }

        bool hasSamePayload;
        if (!isReplaced && Argument.Base(input) is WiberMessage received)
        {
            hasSamePayload = !MessageEdits.HasNewPayload(received, out payload);
        }
        else
        {
            payload = isReplaced ? payload : row?.Value(nameof(Message.Payload));
            hasSamePayload = original is not null && MessageEdits.HasSamePayload(payload, original);
        }

        if (parts.Id is not null && !given.TryGet(nameof(Message.Id), out _) && IsChangedCopy(row!, parts, given, hasSamePayload))
        {
            // With the original's ID, the topic would discard it as a duplicate.
            parts = parts with { Id = null };
        }

        Message? stored = (Argument.Base(input) as WiberMessage)?.Stored;
        parts = stored is not null && parts.Timestamp == stored.ClientTimestamp ? parts with { Clock = stored.GetClock() } : parts;

        // The types in the headers of another message describe that message's payload.
        bool hasOtherTypes = original is not null || (isReplaced && row?.HasPayload is true)
            || (given.TryGet(nameof(Message.Headers), out object? headers) && Argument.Base(headers) is HeaderTable or HeaderCollection);
        OutgoingMessage untyped = hasOtherTypes ? TypesHeader.Set(parts, null) : parts;
        bool keepsType = given.TryGet(nameof(Message.ContentType), out _);
        if (isReplaced || (stored is not null && !hasSamePayload))
        {
            return ReplacePayload(untyped, payload, keepsType);
        }

        if (stored is not null)
        {
            return Copy(parts, stored);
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
            RequireColumns(row, input);
            return RequireDecoded(WithPayload(untyped, input, row), input, "use -Payload { $_ }");
        }

        if (row[ConditionArgument.Parameter] is not null && !given.TryGet(ConditionArgument.Parameter, out _))
        {
            throw CommandException.InvalidArgument(
                "the ExpectedOffset property requires -ExpectedOffset { $_.ExpectedOffset }",
                "Use -Payload { $_ } to send the whole object.",
                input);
        }

        if (hasSamePayload)
        {
            return Copy(parts, original!);
        }

        RequireNoLostBytes(row, nameof(Message.Payload), input);
        if (!given.TryGet(nameof(Message.Key), out _))
        {
            RequireNoLostBytes(row, nameof(Message.Key), input);
        }

        OutgoingMessage message = WithPayload(untyped, PayloadForm.IsJson(parts.ContentType) ? ReadJsonCell(row) : row.Payload);
        return RequireDecoded(message, input, "use -Payload { $_.Payload }");
    }

    /// <summary>Sets a new payload. Unless <paramref name="keepsType"/> is true, the content type remains only if it fits.</summary>
    public OutgoingMessage ReplacePayload(OutgoingMessage parts, object? payload, bool keepsType)
    {
        OutgoingMessage replaced = WithPayload(keepsType ? parts : parts with { ContentType = null }, payload);
        return Fits(parts.ContentType, replaced) ? replaced with { ContentType = parts.ContentType } : replaced;
    }

    /// <summary>A copy with another content type must fit that type.</summary>
    private static OutgoingMessage Copy(OutgoingMessage parts, Message stored) =>
        TypesHeader.Set(parts, TypesHeader.Find(parts) ?? stored.FindHeader(PayloadTypes.Header)) with
        {
            Payload = stored.IsPayloadNull ? default : stored.GetBytes(),
            IsPayloadNull = stored.IsPayloadNull,
            IsCopy = parts.ContentType is null || parts.ContentType == stored.ContentType,
        };

    /// <summary>An export has the value of a JSON string, Boolean or null instead of its JSON. Preview begins with the JSON.</summary>
    private static object ReadJsonCell(MessageRow row) => (Argument.Base(row.Payload), Argument.Base(row[nameof(WiberMessage.Preview)])) switch
    {
        (string text, string and ['"', ..]) => JsonText.Write(text),
        ("" or DBNull, "null") => "null",
        (("True" or "False") and string flag, _) => bool.Parse(flag),
        _ => row.Payload,
    };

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
            string name = Scalars.ToText(each.Key);
            if (!headers.TryAdd(name, Scalars.ToText(each.Value)))
            {
                throw CommandException.InvalidArgument(
                    $"header \"{name}\" is specified more than once", "Use unique names. The keys 1 and '1' are the same name.", table);
            }
        }

        return headers;
    }

    /// <summary>Lines of a file that were not taken apart would be sent as they are, and look like data.</summary>
    public static void RequireColumns(MessageRow? row, object? input)
    {
        if (row?.OnlyColumn is { } onlyColumn && onlyColumn.AsSpan().ContainsAny(" ;\t|,=`"))
        {
            // So would all later lines.
            throw new CommandException(
                new Failure("InvalidArgument", ErrorCategory.InvalidArgument, "Check how the file is read.", EndsPipeline: true),
                $"the object has a single column, \"{onlyColumn}\"; the table was probably not split into columns. Specify Import-Csv "
                + "-Delimiter, or skip the lines above the header: Get-Content FILE | Select-Object -Skip 1 | ConvertFrom-Csv. If the "
                + "table has only this column, add Select-Object * to the pipeline",
                input);
        }
    }

    /// <summary>Creates a job whose payload is the whole object, or returns null for an empty row of a table.</summary>
    /// <exception cref="CommandException">The object cannot be a payload.</exception>
    public OutgoingMessage? CreateJob(object? input, MessageArguments arguments)
    {
        MessageRow? row = ReadRow(input);
        if (row is not null && (IsPiped ? row.HasOnlyBlankCells : row.IsBlank))
        {
            return null;
        }

        RequireColumns(row, input);
        OutgoingMessage parts = ReadParts(row: null, IsPiped ? arguments.For(input) : arguments);

        // A script block may have added a property.
        OutgoingMessage job = WithPayload(parts, input, arguments.Scripts.Count == 0 ? row : null);

        // A received payload may be the arguments of a call.
        if (IsPiped && row is not null && Argument.Base(input) is not JsonPayload)
        {
            job = job.WithHeaders(new MessageHeader(PayloadTypes.RowHeader, "true"));
        }

        return RequireDecoded(job, input, "pass it as an argument");
    }

    /// <summary>Reads every field except the payload.</summary>
    public static OutgoingMessage ReadParts(MessageRow? row, MessageArguments given)
    {
        if (given.IsEmpty && row?.HasPayload is not true)
        {
            return NoParts;
        }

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
                : ChooseHeaders(Find(nameof(Message.HeaderList)), row?.HasPayload is true ? row : null));
    }

    /// <summary>Prefers the list, which also has binary, null and repeated headers. In a CSV row, both are JSON.</summary>
    private static object? ChooseHeaders(object? list, MessageRow? row)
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
    private static object? ReadTable(object? value)
    {
        if (Argument.Base(value) is PSCustomObject)
        {
            var table = new Dictionary<string, string>();
            foreach (PSPropertyInfo each in PSObject.AsPSObject(value).Properties)
            {
                table.TryAdd(each.Name, Scalars.ToText(each.Value));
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
            throw CommandException.InvalidArgument(
                $"the Headers column, \"{text}\", is neither a hashtable nor JSON such as {{\"source\":\"web\"}}; correct or exclude it",
                "Use Select-Object -ExcludeProperty Headers, or -Headers.",
                text);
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

    private static string? ReadText(object? value) => Scalars.Unwrap(value) is null ? null : Scalars.ToText(value);

    private static DateTimeOffset? ReadTime(object? value) => Argument.Unwrap(value) switch
    {
        null or "" => null,
        { } plain when InstantTransformationAttribute.TryRead(plain, DateTimeOffset.UtcNow, out DateTimeOffset time) => time,
        _ => throw CommandException.InvalidArgument(
            $"\"{value}\" is not a valid timestamp", "Specify ClientTimestamp as a timestamp such as 2026-01-31T12:00:00Z.", value),
    };

    private OutgoingMessage WithPayload(OutgoingMessage parts, object? payload, MessageRow? ofPayload = null)
    {
        if (payloads.IsNull(payload))
        {
            return parts with { IsPayloadNull = true };
        }

        (byte[] bytes, string? contentType, string? types) = payloads.Write(payload, ofPayload?.Properties);
        if (PayloadForm.IsJson(contentType) && parts.ContentType is { } declared && !PayloadForm.IsJson(declared)
            && Argument.Base(payload) is not bool)
        {
            throw CommandException.InvalidArgument(
                $"the payload would be sent as JSON, but its content type is {declared}; convert it to a string or to bytes first",
                "Or omit the content type.",
                payload);
        }

        OutgoingMessage message = parts with { Payload = bytes, ContentType = parts.ContentType ?? contentType };
        return types is null ? message : TypesHeader.Set(message, types);
    }

    /// <summary>PowerShell replaces the bytes of a file that are not UTF-8 with U+FFFD, and reads UTF-16 as text with zeros.</summary>
    private OutgoingMessage RequireDecoded(OutgoingMessage message, object? input, string remedy)
    {
        bool isText = PayloadForm.IsText(message.ContentType);
        bool isMisread = IsPiped
            && (((isText || PayloadForm.IsJson(message.ContentType)) && message.Payload.Span.IndexOf("\uFFFD"u8) >= 0)
                || (isText && message.Payload.Span.Contains((byte)0))
                || string.Concat(message.Key, message.Sender, message.Recipient).Contains('\uFFFD'));
        return !isMisread ? message : throw CommandException.InvalidArgument(
            "the text has U+FFFD or U+0000, as when a file is read with the wrong encoding; read it with -Encoding ansi, unicode or a "
            + $"code page such as 1252. To send it unchanged, {remedy}",
            "Windows PowerShell writes files in the Windows code page.",
            input);
    }

    /// <summary>Whether a payload that takes the place of another one may be of its type: XML stays XML, JSON only if it still is.</summary>
    private static bool Fits(string? contentType, OutgoingMessage payload) => payload.ContentType is null && contentType is not null
        && (PayloadForm.IsText(contentType) || (PayloadForm.IsJson(contentType) && PayloadForm.Fits(contentType, payload.Payload.Span)));
}
