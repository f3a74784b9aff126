using System.Globalization;
using System.Text.Json;

namespace Wiber.Testing.Requests;

/// <summary>A message schema of Apache Kafka. The tests interpret it at run time and share no code with the node's codecs.</summary>
internal sealed class KafkaSchema
{
    private const string ResourcePrefix = "kafka/";

    private static readonly Dictionary<string, KafkaSchema> ByName = typeof(KafkaSchema).Assembly.GetManifestResourceNames()
        .Where(resource => resource.StartsWith(ResourcePrefix, StringComparison.Ordinal))
        .Select(resource => new KafkaSchema(resource))
        .ToDictionary(schema => schema.Name);

    private readonly string _flexibleVersions;

    private KafkaSchema(string resource)
    {
        using Stream file = typeof(KafkaSchema).Assembly.GetManifestResourceStream(resource)!;
        using var document = JsonDocument.Parse(file, new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip });
        JsonElement root = document.RootElement;
        Name = root.GetProperty("name").GetString()!;
        ApiKey = root.GetProperty("apiKey").GetInt16();
        ValidVersions = root.GetProperty("validVersions").GetString()!;
        Fields = KafkaField.ReadAll(root, root);
        _flexibleVersions = root.GetProperty("flexibleVersions").GetString()!;
    }

    /// <summary>For example <c>ProduceRequest</c>.</summary>
    public string Name { get; }

    public short ApiKey { get; }

    public string ValidVersions { get; }

    public IReadOnlyList<KafkaField> Fields { get; }

    public static KafkaSchema Of(string name) => ByName[name];

    public static KafkaSchema RequestOf(long apiKey) =>
        ByName.Values.Single(schema => schema.ApiKey == apiKey && schema.Name.EndsWith("Request", StringComparison.Ordinal));

    /// <summary>Whether a range such as <c>3</c>, <c>3+</c>, <c>0-2</c> or <c>none</c> includes a version.</summary>
    public static bool Includes(string range, short version)
    {
        if (range == "none")
        {
            return false;
        }

        short[] bounds = [.. range.TrimEnd('+').Split('-').Select(bound => short.Parse(bound, CultureInfo.InvariantCulture))];
        return version >= bounds[0] && (range.EndsWith('+') || version <= bounds[^1]);
    }

    public bool IsFlexible(short version) => Includes(_flexibleVersions, version);

    /// <summary>Returns an encoder that holds the request header.</summary>
    public KafkaEncoder BeginRequest(short version, byte[]? clientId)
    {
        KafkaEncoder header = new KafkaEncoder(isFlexible: false).Integer(ApiKey, 2).Integer(version, 2).Integer(0, 4).String(clientId);
        KafkaEncoder request = new KafkaEncoder(IsFlexible(version)).Raw(header.ToArray());
        return IsFlexible(version) ? request.Varint(0) : request;
    }
}

/// <summary>A field of a schema. For an array, <see cref="Type"/> and <see cref="Fields"/> describe its items.</summary>
internal sealed record KafkaField(
    string Name, string Type, bool IsArray, string Versions, string NullableVersions, int? Tag, string? Default, string? EntityType)
{
    /// <summary>Empty unless the type is a struct.</summary>
    public IReadOnlyList<KafkaField> Fields { get; private init; } = [];

    /// <summary>The size of a boolean or an integer; 0 for other types.</summary>
    public int IntegerBytes => Type switch { "bool" or "int8" => 1, "int16" or "uint16" => 2, "int32" => 4, "int64" => 8, _ => 0 };

    public static IReadOnlyList<KafkaField> ReadAll(JsonElement parent, JsonElement schema) =>
        parent.TryGetProperty("fields", out JsonElement fields)
            ? [.. fields.EnumerateArray().Select(field => Read(field, schema))]
            : [];

    public bool IsIn(short version) => KafkaSchema.Includes(Versions, version);

    private static KafkaField Read(JsonElement element, JsonElement schema)
    {
        string type = Text("type")!;
        string itemType = type.TrimStart('[', ']');
        JsonElement definition = schema.TryGetProperty("commonStructs", out JsonElement common)
            ? common.EnumerateArray().FirstOrDefault(each => each.GetProperty("name").ValueEquals(itemType), element)
            : element;
        return new KafkaField(
            Text("name")!,
            itemType,
            type.StartsWith('['),
            Text("versions")!,
            Text("nullableVersions") ?? "none",
            element.TryGetProperty("tag", out JsonElement tag) ? tag.GetInt32() : null,
            Text("default"),
            Text("entityType"))
        {
            Fields = ReadAll(definition, schema),
        };

        string? Text(string name) => element.TryGetProperty(name, out JsonElement value) ? value.ToString() : null;
    }
}
