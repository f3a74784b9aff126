using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Messages;

namespace Wiber.Client.Hosting;

/// <summary>
/// A property that a type has and a payload lacks. Either the sender's serializer omitted it, as with <c>WhenWritingNull</c>, or
/// the sender's version of the type did not have it. A header lists the omitted ones, so that a reader can tell which.
/// </summary>
/// <param name="Path">The names that lead to the property. The items of an array or dictionary share their paths.</param>
/// <param name="Owner">The type that has the property.</param>
/// <param name="Name">The property's name in JSON.</param>
internal readonly record struct AbsentProperty(string Path, JsonTypeInfo Owner, string Name)
{
    private const string Header = "wiber-job-omitted";
    private const int HeaderLengthMax = 4096;
    private const string TooMany = "*";

    public static string Combine(string path, string name) => $"{path}/{Uri.EscapeDataString(name)}";

    /// <summary>The path of a dictionary's values. A name's asterisk is escaped.</summary>
    public static string EntriesOf(string path) => $"{path}/*";

    /// <summary>A property with [JsonIgnore] is listed without accessors.</summary>
    public static bool IsSerialized(JsonPropertyInfo property) => property is not { Get: null, Set: null };

    /// <param name="payload">The payload.</param>
    /// <param name="json">The metadata of its type.</param>
    /// <param name="dictionaries">Receives the paths of the payload's dictionaries.</param>
    public static List<AbsentProperty> List(JsonElement payload, JsonTypeInfo json, HashSet<string>? dictionaries = null)
    {
        var found = new List<AbsentProperty>();
        Collect(payload, json.Type, json.Options, "", found, dictionaries);
        return found;
    }

    public static OutgoingMessage AddOmitted(OutgoingMessage job, JsonElement payload, JsonTypeInfo json) =>
        string.Join(' ', List(payload, json).Select(each => each.Path).Distinct()) is { Length: > 0 } paths
            ? job.WithHeaders(new MessageHeader(Header, paths.Length > HeaderLengthMax ? TooMany : paths))
            : job;

    /// <summary>Returns the paths of the properties that the sender omitted, or null if it has not listed them.</summary>
    public static string[]? ReadOmitted(Message job) => job.FindHeader(Header) switch
    {
        null => job.FindHeader(JobType.NamesHeader) is null ? null : [],
        TooMany => null,
        var paths => paths.Split(' '),
    };

    private static void Collect(
        JsonElement value,
        Type type,
        JsonSerializerOptions options,
        string path,
        List<AbsentProperty> found,
        HashSet<string>? dictionaries)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)
            || !options.TryGetTypeInfo(type, out JsonTypeInfo? json))
        {
            return;
        }

        switch (json.Kind, value.ValueKind)
        {
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                foreach (JsonElement item in value.EnumerateArray())
                {
                    Collect(item, JobPayload.ItemOf(type), options, path, found, dictionaries);
                }

                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                dictionaries?.Add(path);
                foreach (JsonProperty entry in value.EnumerateObject())
                {
                    Collect(entry.Value, JobPayload.ItemOf(type), options, EntriesOf(path), found, dictionaries);
                }

                break;
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                json = FindDerivedType(value, json) ?? json;
                foreach (JsonPropertyInfo property in json.Properties.Where(each => IsSerialized(each) && !each.IsExtensionData))
                {
                    if (FindValue(value, property) is not { } inner)
                    {
                        found.Add(new(Combine(path, property.Name), json, property.Name));
                    }
                    else if (property.CustomConverter is null && inner.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
                    {
                        Collect(inner, property.PropertyType, options, Combine(path, property.Name), found, dictionaries);
                    }
                }

                break;
        }
    }

    private static JsonTypeInfo? FindDerivedType(JsonElement value, JsonTypeInfo json) =>
        json.PolymorphismOptions is { } types && value.TryGetProperty(types.TypeDiscriminatorPropertyName, out JsonElement name)
        && types.DerivedTypes.FirstOrDefault(each => $"{each.TypeDiscriminator}" == name.ToString()).DerivedType is { } derived
            ? json.Options.GetTypeInfo(derived)
            : null;

    private static JsonElement? FindValue(JsonElement value, JsonPropertyInfo property) =>
        value.TryGetProperty(property.Name, out JsonElement exact) ? exact
        : value.EnumerateObject()
            .Where(each => property.Options.PropertyNameCaseInsensitive
                && each.Name.Equals(property.Name, StringComparison.OrdinalIgnoreCase))
            .Select(each => (JsonElement?)each.Value).LastOrDefault();
}
