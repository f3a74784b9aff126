using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using CsCheck;
using Wiber.Client.Configuration;

namespace Wiber.Testing.Requests;

/// <summary>
/// Generates JSON from the schemas of an OpenAPI document. It returns text, because a JSON writer cannot produce every valid
/// document, such as one with an unpaired surrogate or the number 1e999.
/// </summary>
internal sealed class JsonValueGenerator(
    JsonNode document, IReadOnlyList<NodeConfig> nodes, NodeConfig someNode, Episode episode, Choices choices)
{
    private const int RepeatedCharsMax = 2 * 1024 * 1024;
    private const int DistinctItemsMax = 3;

    /// <summary>
    /// Omits the quotas of a topic's owner, which would also reject the run's own requests to a transferred topic.
    /// </summary>
    private static readonly string[] Quotas = ["connections", "topics", "groups", "transactional_ids", "schedules", "publish_rate"];

    private static readonly Gen<string> OddNumber = Gen.Frequency(
        (6, OddValues.Integer.Select(number => number.ToString(CultureInfo.InvariantCulture))),
        (1, Gen.OneOf("0.5", "-0", "1e3", "1e-320", "1e308", "-1e308", "1e999", "18446744073709551615", "18446744073709551616")));

    private static readonly Gen<string> AnyType = Gen.OneOf(
        OddNumber,
        OddValues.Bytes.Select(bytes => Quote(Encoding.UTF8.GetString(bytes))),
        Gen.OneOf("null", "null", "null", "true", "[]", "{}", "[null]", "{\"a\":1,\"a\":\"\\ud800\"}"),
        Gen.OneOf(62, 63, 64, 65, 1_000).Select(depth => new string('[', depth) + new string(']', depth)));

    /// <summary>Follows <c>$ref</c>.</summary>
    public static JsonNode Resolve(JsonNode document, JsonNode node) => node["$ref"] is { } reference
        ? Resolve(document, ((string)reference!).Split('/').Skip(1).Aggregate(document, (parent, name) => parent[name]!))
        : node;

    /// <summary>The JSON text of a property or a body.</summary>
    public string Generate(JsonNode schema, string name)
    {
        schema = Resolve(document, schema);
        if (schema["oneOf"] is JsonArray alternatives)
        {
            return Generate(choices.OneOf<JsonNode>([.. alternatives!]), name);
        }

        // A node connects to the address in POST /v1/nodes, so these fields only ever hold an address of the cluster under test.
        return name switch
        {
            "host" => Quote(someNode.Host),
            "port" => $"{someNode.Port}",
            "peerPort" => $"{someNode.PeerPort}",
            _ when choices.IsOdd() && choices.Chance(0.2) => choices.Of(AnyType),
            _ => TypeOf(schema) switch
            {
                "object" => GenerateObject(schema, name == "quotas" ? choices.OneOf(Quotas) : "name"),
                "array" => $"[{string.Join(',', GenerateItems(schema, () => Generate(schema["items"]!, name)))}]",
                "string" => Quote(GenerateScalar(schema, name)),
                null => choices.Either("{\"number\":1}", AnyType),
                _ => GenerateScalar(schema, name),
            },
        };
    }

    /// <summary>The values of a parameter, unquoted. Only an array has more or fewer than one.</summary>
    public IEnumerable<string> GenerateParameter(JsonNode schema, string name) => TypeOf(schema) == "array"
        ? GenerateItems(schema, () => GenerateScalar(schema["items"]!, name))
        : [GenerateScalar(schema, name)];

    private static string? TypeOf(JsonNode schema) => (string?)(schema["type"] is JsonArray types ? types[0] : schema["type"]);

    private static string Quote(string text)
    {
        var quoted = new StringBuilder("\"");
        foreach (char next in text)
        {
            _ = next is < ' ' or > '~' or '"' or '\\'
                ? quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)next:x4}")
                : quoted.Append(next);
        }

        return quoted.Append('"').ToString();
    }

    private string GenerateObject(JsonNode schema, string plausibleKey)
    {
        if (schema["properties"] is not JsonObject properties)
        {
            IEnumerable<string> entries = GenerateItems(
                schema, () => $"{Quote(choices.Either(plausibleKey, OddValues.Text))}:{Generate(schema["additionalProperties"]!, "")}");
            return $"{{{string.Join(',', entries)}}}";
        }

        string[] required = [.. schema["required"]?.AsArray().Select(name => (string)name!) ?? []];
        IEnumerable<string> members = properties
            .Where(property => IsPresent(property.Key, required.Contains(property.Key), properties.Count))
            .Select(property => $"\"{property.Key}\":{Generate(property.Value!, property.Key)}");
        return $"{{{string.Join(',', members)}}}";
    }

    private bool IsPresent(string name, bool isRequired, int properties) => name switch
    {
        // The default peer port is derived from the client port, and may belong to another program.
        "host" or "port" or "peerPort" => true,

        // A slow disk would make the following requests time out.
        "diskDelayMs" => false,

        // Optional in the schema, but the request needs them to succeed.
        "member" or "joinedAt" when !isRequired => episode.Recall("joinedAt", "").Length > 0 != choices.IsOdd(),
        "to" or "linkDelayMs" => !choices.IsOdd(),
        "queue" => episode.IsQueue != choices.IsOdd(),
        _ => isRequired ? !(choices.IsOdd() && choices.Chance(0.1)) : choices.IsPresent(Math.Min(0.5, 3.0 / properties)),
    };

    private IEnumerable<string> GenerateItems(JsonNode schema, Func<string> generate)
    {
        int count = choices.Either(Math.Max((int?)schema["minItems"] ?? 1, 1), OddValues.Count);
        if (count <= DistinctItemsMax)
        {
            return [.. Enumerable.Range(0, count).Select(_ => generate())];
        }

        string item = generate();
        return Enumerable.Repeat(item, Math.Clamp(RepeatedCharsMax / (item.Length + 1), 1, count));
    }

    private string GenerateScalar(JsonNode schema, string name)
    {
        string? type = TypeOf(schema);
        bool isTime = (string?)schema["format"] == "date-time";
        if (type == "boolean")
        {
            return name == "queue" && !choices.IsOdd() ? "true" : choices.OneOf("true", "false");
        }

        if (choices.IsOdd())
        {
            JsonNode? bound = schema[choices.OneOf("minimum", "maximum", "neither", "neither")];
            return bound is not null ? ((decimal)bound + choices.Between(-1, 1)).ToString(CultureInfo.InvariantCulture)
                : name is "cursor" or "before" or "Last-Event-ID" && choices.Chance(0.7) ? Mutate(Plausible(schema, name))
                : choices.Of(type != "string" ? OddNumber : isTime ? OddValues.Time : OddValues.Text);
        }

        return schema["enum"] is JsonArray values ? (string)choices.OneOf<JsonNode>([.. values.OfType<JsonNode>()])!
            : isTime ? DateTime.UtcNow.AddMilliseconds(choices.Between(-2_000, 500)).ToString("O")
            : Plausible(schema, name);
    }

    private string Mutate(string text)
    {
        int position = choices.Between(0, text.Length);
        string replacement = choices.OneOf("", "9", "-", "_", "A", "99999999999999999999");
        return text[..position] + replacement + text[Math.Min(position + 1, text.Length)..];
    }

    private string Plausible(JsonNode schema, string name) => name switch
    {
        "topic" or "topics" => episode.Topic,
        "deadTopic" => $"{episode.Topic}.dead",
        "cron" => "0 0 29 2 *",
        "timeZone" => "Europe/Berlin",
        "group" or "groups" or "schedule" => episode.Group,
        "run" or "parent" => $"{episode.Group}/{episode.Recall("id", "")}",
        "transactionalId" or "transactionalIds" => episode.TransactionalId,
        "name" => episode.User,
        "hash" => new string('0', 64),
        "pem" => episode.Recall(name, ""),
        "after" => episode.Recall("lease", "0"),
        "id" or "node" or "peers" => someNode.Id,
        "nodes" => string.Join(',', nodes.Select(node => node.Id)),
        "joinedAt" or "generation" or "topicNumber" or "producerId" or "epoch" or "number" => episode.Recall(name, "0"),
        "cursor" or "before" => episode.Recall(name, "0"),
        "Last-Event-ID" => episode.Recall("cursor", "0"),
        "header" => "name:text",
        "offset" => choices.IsPresent(0.5) ? "1" : "0",
        "partition" => "0",
        "waitMs" or "windowMs" => "10",
        "messageBytesMax" or "retentionMs" or "retentionBytes" or "linkBitsPerSecond" => "1048576",
        _ when TypeOf(schema) == "string" => "text",
        _ => schema["default"]?.ToString() ?? $"{choices.Between(1, 4)}",
    };
}
