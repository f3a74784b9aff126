using System.Text.Json;

namespace Wiber.KafkaCodecs;

/// <summary>A schema file: a message with all structs in it, however deep.</summary>
internal sealed class MessageSchema
{
    private static readonly JsonDocumentOptions WithComments = new() { CommentHandling = JsonCommentHandling.Skip };

    private MessageSchema(JsonElement root)
    {
        Name = root.GetProperty("name").GetString()!;
        ApiKey = root.GetProperty("apiKey").GetInt32();
        Versions = VersionRange.Parse(root.GetProperty("validVersions").GetString()!);
        FlexibleVersions = VersionRange.Parse(root.GetProperty("flexibleVersions").GetString()!);
        Fields = ReadFields(root);
        if (root.TryGetProperty("commonStructs", out JsonElement common))
        {
            foreach (JsonElement element in common.EnumerateArray())
            {
                Structs.Add(element.GetProperty("name").GetString()!, ReadFields(element));
            }
        }
    }

    public string Name { get; }

    /// <summary>The kind of request. A response has that of its request.</summary>
    public int ApiKey { get; }

    public VersionRange Versions { get; }

    /// <summary>Those with short lengths and tagged fields.</summary>
    public VersionRange FlexibleVersions { get; }

    public List<SchemaField> Fields { get; }

    public Dictionary<string, List<SchemaField>> Structs { get; } = [];

    public static MessageSchema Parse(string json)
    {
        using JsonDocument document = JsonDocument.Parse(json, WithComments);
        return new MessageSchema(document.RootElement);
    }

    private List<SchemaField> ReadFields(JsonElement parent)
    {
        var fields = new List<SchemaField>();
        foreach (JsonElement element in parent.GetProperty("fields").EnumerateArray())
        {
            var field = new SchemaField(element);
            if (element.TryGetProperty("fields", out _))
            {
                Structs.Add(field.ItemType, ReadFields(element));
            }

            // A field that only older versions had.
            if (field.Versions.Within(Versions).Max >= 0)
            {
                fields.Add(field);
            }
        }

        return fields;
    }
}

/// <summary>A field of a message or struct.</summary>
internal sealed class SchemaField
{
    public SchemaField(JsonElement element)
    {
        string name = Text(element, "name")!;
        string type = Text(element, "type")!;
        Name = char.ToUpperInvariant(name[0]) + name.Substring(1);
        IsArray = type.StartsWith("[]");
        ItemType = IsArray ? type.Substring(2) : type;
        Versions = VersionRange.Parse(Text(element, "versions")!);
        NullableVersions = VersionRange.Parse(Text(element, "nullableVersions") ?? "none");
        Default = Text(element, "default");
        About = Text(element, "about") ?? "";
        Tag = element.TryGetProperty("tag", out JsonElement tag) ? tag.GetInt32() : null;
        bool isAlwaysTagged = Text(element, "taggedVersions") == Text(element, "versions");
        if (Text(element, "flexibleVersions") is not null || (Tag is not null && !isAlwaysTagged))
        {
            throw new NotSupportedException($"{name} is encoded in a way that no schema had when the generator was written");
        }
    }

    public string Name { get; }

    public bool IsArray { get; }

    /// <summary>The schema's type: of the items if it is an array.</summary>
    public string ItemType { get; }

    public VersionRange Versions { get; }

    public VersionRange NullableVersions { get; }

    public string? Default { get; }

    public string About { get; }

    /// <summary>The number of a field that is only sent if it has another value than the default; null for all others.</summary>
    public int? Tag { get; }

    /// <summary>The schemas write numbers and Booleans with and without quotes.</summary>
    private static string? Text(JsonElement element, string name) =>
        !element.TryGetProperty(name, out JsonElement value) ? null
        : value.ValueKind == JsonValueKind.String ? value.GetString()
        : value.GetRawText();
}
