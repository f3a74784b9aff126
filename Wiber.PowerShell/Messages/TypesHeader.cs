using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.PowerShell.Errors;
using Wiber.Protocol.Messages;

namespace Wiber.PowerShell.Messages;

/// <summary>Reads and writes the header with a payload's <see cref="PayloadTypes"/>. It belongs to the payload, and changes with it.</summary>
internal static class TypesHeader
{
    /// <summary>The type of a text payload that is a number. It is read like a JSON number.</summary>
    public const string Number = nameof(Number);

    /// <summary>The messages of a topic usually have the same types.</summary>
    private static Tuple<string, JsonElement>? _lastRead;

    /// <summary>Returns the default value if the header is missing or invalid, because any producer can write it.</summary>
    public static JsonElement Read(Message message)
    {
        if (message.FindHeader(PayloadTypes.Header) is not { } text)
        {
            return default;
        }

        Tuple<string, JsonElement>? read = _lastRead;
        try
        {
            return (read?.Item1 == text ? read : _lastRead = new(text, JsonElement.Parse(text))).Item2;
        }
        catch (JsonException)
        {
            return default;
        }
    }

    public static bool HasDates(Message message) =>
        message.FindHeader(PayloadTypes.Header)?.Contains("\"Date", StringComparison.Ordinal) is true;

    public static string? Find(OutgoingMessage message) => ListHeaders(message).LastOrDefault(IsTypes).FindText();

    /// <summary>Replaces or, for null, removes the header. It comes first, because a dead letter's own headers must stay last.</summary>
    public static OutgoingMessage Set(OutgoingMessage message, string? types)
    {
        if (message is { Headers: null, HeaderList: null })
        {
            return types is null ? message : message with { Headers = new Dictionary<string, string>(1) { [PayloadTypes.Header] = types } };
        }

        if (Find(message) == types)
        {
            return message;
        }

        MessageHeader[] own = types is null ? [] : [new MessageHeader(PayloadTypes.Header, types)];
        MessageHeader[] all = [.. own, .. ListHeaders(message).Where(header => !IsTypes(header))];
        return message.HeaderList is null
            ? message with { Headers = all.Length == 0 ? null : MessageHeader.ToTexts(all) }
            : message with { HeaderList = all };
    }

    /// <summary>Describes all items of each array at once. A list in which some dates are null otherwise needs a description for each item.</summary>
    /// <exception cref="CommandException">The result does not fit into the header either.</exception>
    public static string? Shorten(byte[] json, string types)
    {
        string? shared = DescribeAll([(JsonElement.Parse(json), JsonElement.Parse(types))]);
        return shared is null || PayloadTypes.Fits(shared) ? shared : throw TooMany();
    }

    /// <summary>Returns the one description that fits all of these values. Null fits any description.</summary>
    private static string? DescribeAll(IEnumerable<(JsonElement Value, JsonElement Types)> values)
    {
        var objects = values.Where(each => each.Value.ValueKind == JsonValueKind.Object).ToList();
        var arrays = values.Where(each => each.Value.ValueKind == JsonValueKind.Array).ToList();
        var strings = values.Where(each => each.Value.ValueKind == JsonValueKind.String).ToList();
        List<string?> descriptions = [.. strings.Select(each => each.Types.ValueKind == JsonValueKind.String ? each.Types.GetRawText() : null).Distinct()];
        if (descriptions.Count > 1)
        {
            throw TooMany();
        }

        if (objects.Count > 0)
        {
            var members = objects
                .SelectMany(each => each.Value.EnumerateObject(), (each, member) => (member, types: Member(each.Types, member.Name)))
                .GroupBy(each => each.member.Name, each => (each.member.Value, each.types));
            bool isHashtable = objects.Exists(each => Member(each.Types, "").ValueKind == JsonValueKind.String);
            descriptions.Add(PayloadTypes.OfProperties(members.Select(same => (same.Key, DescribeAll(same))), isHashtable));
        }

        if (arrays.Count > 0)
        {
            descriptions.Add(PayloadTypes.OfItems([DescribeAll([.. arrays.SelectMany(each => PairItems(each.Value, each.Types))])]));
        }

        string[] needed = [.. descriptions.OfType<string>()];
        return needed.Length <= 1 ? needed.FirstOrDefault() : throw TooMany();
    }

    /// <summary>Returns the types of an object's member, or the default value.</summary>
    public static JsonElement Member(JsonElement types, string name) =>
        types.ValueKind == JsonValueKind.Object && types.TryGetProperty(name, out JsonElement member) ? member : default;

    /// <summary>Returns the items of an array with their types.</summary>
    public static IEnumerable<(JsonElement Value, JsonElement Types)> PairItems(JsonElement array, JsonElement types)
    {
        JsonElement[] listed = types.ValueKind == JsonValueKind.Array && types.GetArrayLength() > 0 ? [.. types.EnumerateArray()] : [default];
        return array.EnumerateArray().Select((item, index) => (item, listed[Math.Min(index, listed.Length - 1)]));
    }

    private static bool IsTypes(MessageHeader header) => header.Name == PayloadTypes.Header;

    public static IEnumerable<MessageHeader> ListHeaders(OutgoingMessage message) =>
        message.HeaderList ?? message.Headers?.Select(header => new MessageHeader(header.Key, header.Value)) ?? [];

    private static CommandException TooMany() => CommandException.InvalidArgument(
        "the payload has too many dates or hashtables in different places to describe their types; split it, or send a list of equal objects",
        "Or convert them to strings and custom objects.");
}
