using System.Collections;
using System.Management.Automation;
using System.Text;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Messages;

/// <summary>Finds the changes that a script made to a received message: in place, by assignment, or with Add-Member -Force.</summary>
internal static class MessageEdits
{
    /// <summary>Returns the message as the script sees it. A changed message has no ID.</summary>
    public static Message Apply(WiberMessage message)
    {
        Message stored = message.Stored;
        OutgoingMessage parts = MessageTemplate.ReadParts(MessageRow.Of(message, new PropertyLister()), MessageArguments.None);
        Message edited = stored;
        if (WriteNewPayload(message) is { } written)
        {
            edited = WithPayload(stored, written);
            parts = TypesHeader.Set(parts, TypesHeader.Find(written));
        }

        return HasSameParts(parts, stored) ? edited : edited with
        {
            Id = null,
            Key = parts.Key,
            KeyBytes = parts.KeyBytes,
            Sender = parts.Sender,
            Recipient = parts.Recipient,
            ClientTimestamp = parts.Timestamp,
            Headers = parts.Headers ?? MessageHeader.ToTexts(parts.HeaderList ?? []),
            HeaderList = parts.HeaderList,
        };
    }

    /// <summary>Like <see cref="Apply"/>, but only for the payload.</summary>
    public static Message ApplyPayload(WiberMessage message) =>
        WriteNewPayload(message) is { } written ? WithPayload(message.Stored, written) : message.Stored;

    /// <summary>Whether a script has changed the payload. This does not parse a payload that no script has read.</summary>
    public static bool HasNewPayload(WiberMessage message, out object? payload)
    {
        // Add-Member replaces the property with another kind.
        PSPropertyInfo property = PSObject.AsPSObject(message).Properties[nameof(message.Payload)];
        bool mayBeNew = property is not PSProperty || message.MayBeEdited;
        payload = mayBeNew ? property.Value : null;
        return mayBeNew && !HasSamePayload(payload, message.Stored);
    }

    /// <summary>Applies the changes of a Headers table to the list, which also has binary, null and repeated headers.</summary>
    public static IReadOnlyList<MessageHeader> ApplyHeaders(Message stored, IReadOnlyList<MessageHeader> table)
    {
        IReadOnlyList<MessageHeader> original = stored.GetHeaders();
        IReadOnlyDictionary<string, string> texts = MessageHeader.ToTexts(original);
        Dictionary<string, MessageHeader> shown = table.ToDictionary(header => header.Name);
        List<MessageHeader> headers = [];
        foreach (MessageHeader header in original)
        {
            string? text = texts.GetValueOrDefault(header.Name);
            if (shown.TryGetValue(header.Name, out MessageHeader current))
            {
                headers.Add(text is not null && current.FindText() == text ? header : current);
            }
            else if (text is null)
            {
                headers.Add(header);
            }
        }

        // A dead letter's own headers must stay last.
        int own = headers.FindIndex(header => header.Name is DeadLetterHeaders.Id or DeadLetterHeaders.Reason);
        headers.InsertRange(own < 0 ? headers.Count : own, table.ExceptBy(original.Select(each => each.Name), each => each.Name));
        return headers;
    }

    /// <summary>Whether a value is the payload as it was received, with or without -AsJson, or its text.</summary>
    public static bool HasSamePayload(object? value, Message stored) => Argument.Base(value) is DBNull
        ? stored.IsPayloadNull
        : AreEqual(value, PayloadReader.Read(stored, asJson: false)) || AreEqual(value, PayloadReader.Read(stored, asJson: true))
            || (stored is { IsPayloadNull: false, Encoding: null } && AreEqual(value, stored.GetText()));

    /// <summary>Compares everything except the payload and the ID.</summary>
    public static bool HasSameParts(OutgoingMessage copy, Message stored)
    {
        IReadOnlyList<MessageHeader> original = stored.GetHeaders();
        IReadOnlyList<MessageHeader> headers = [.. TypesHeader.ListHeaders(copy)];
        return copy is { Delay: null, DeliverAt: null }
            && (copy.Key, copy.Sender, copy.Recipient, copy.ContentType, copy.Timestamp)
                == (stored.Key, stored.Sender, stored.Recipient, stored.ContentType, stored.ClientTimestamp)
            && AreEqual(copy.KeyBytes?.ToArray(), stored.KeyBytes?.ToArray())
            && headers.Count == original.Count
            && headers.Zip(original).All(pair => pair.First.Name == pair.Second.Name
                && AreEqual(new WiberHeader(pair.First).Value, new WiberHeader(pair.Second).Value));
    }

    /// <summary>Returns null if the payload is unchanged.</summary>
    private static OutgoingMessage? WriteNewPayload(WiberMessage message)
    {
        if (!HasNewPayload(message, out object? payload))
        {
            return null;
        }

        var template = new MessageTemplate(new PayloadWriter(asJson: false));
        return template.ReplacePayload(
            new OutgoingMessage { Payload = default, ContentType = message.ContentType }, payload ?? DBNull.Value, keepsType: false);
    }

    private static Message WithPayload(Message stored, OutgoingMessage written)
    {
        ReadOnlySpan<byte> bytes = written.Payload.Span;
        bool isJson = PayloadForm.IsJson(written.ContentType);
        bool isBinary = !isJson && !PayloadForm.IsText(written.ContentType);
        return stored with
        {
            Id = null,
            ContentType = written.ContentType,
            IsPayloadNull = written.IsPayloadNull,
            Encoding = isBinary ? "base64" : null,
            Payload = isJson
                ? JsonSerializer.Deserialize<JsonElement>(bytes)
                : JsonSerializer.SerializeToElement(isBinary ? Convert.ToBase64String(bytes) : Encoding.UTF8.GetString(bytes)),
        };
    }

    private static bool AreEqual(object? value, object? received) => (Argument.Base(value), Argument.Base(received)) switch
    {
        (null, _) => received is null,
        (InvalidJson invalid, InvalidJson other) => invalid.ToString() == other.ToString(),
        ({ } plain, byte[] bytes) => PayloadWriter.CopyBytes(plain)?.AsSpan().SequenceEqual(bytes) is true,
        (PSCustomObject or JsonPayload, PSCustomObject or JsonPayload) =>
            AreEqual(Flatten(PSObject.AsPSObject(value)), Flatten(PSObject.AsPSObject(received))),
        (IDictionary table, IDictionary other) =>
            AreEqual(table.Keys, other.Keys) && AreEqual(table.Values, other.Values) && AddedProperties.Of(table) is [],
        (ICollection list and not IDictionary, ICollection other and not IDictionary) =>
            list.Count == other.Count && list.Cast<object?>().Zip(other.Cast<object?>(), AreEqual).All(isEqual => isEqual),
        ({ } plain, var other) => plain.Equals(other),
    };

    private static object?[] Flatten(PSObject value) => [.. value.Properties.SelectMany(each => (object?[])[each.Name, each.Value])];
}
