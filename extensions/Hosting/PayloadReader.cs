using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Text;

namespace Wiber.Client.Hosting;

/// <summary>Deserializes payloads. The serializer alone would read any JSON object as any type, with default values.</summary>
internal sealed class PayloadReader<T>(JsonTypeInfo<T> json)
{
    private const int ShownNamesMax = 10;

    /// <summary>Names of up to this length, such as Date and Data, often differ by one letter without a typo.</summary>
    private const int ShortNameMax = 5;

    /// <summary>For such a type, text that is not JSON is corrupt.</summary>
    private static readonly bool HoldsAnyJson = typeof(JsonNode).IsAssignableFrom(typeof(T))
        || ((Type[])[typeof(object), typeof(JsonElement), typeof(JsonElement?), typeof(JsonDocument)]).Contains(typeof(T));

    private readonly HashSet<string> _properties = ListProperties(json);
    private readonly ConcurrentDictionary<string, bool> _reported = new(StringComparer.Ordinal);

    public bool AcceptsAnyType { get; } = json.Kind is JsonTypeInfoKind.None or JsonTypeInfoKind.Dictionary;

    /// <summary>
    /// Returns the value, or the default for a null payload. Plain text is read as a JSON string, such as a date.
    /// </summary>
    /// <exception cref="JsonException">The payload is not JSON of this type.</exception>
    public T? Read(Message message)
    {
        if (message.IsPayloadNull)
        {
            return default;
        }

        byte[] payload = message.GetBytes();
        bool isText = json.Kind == JsonTypeInfoKind.None && !HoldsAnyJson
            && PayloadForm.IsText(message.DeclaredType) && Utf8.IsValid(payload);
        try
        {
            return JsonSerializer.Deserialize(payload, json);
        }
        catch (JsonException) when (isText)
        {
            return JsonSerializer.Deserialize($"\"{JsonEncodedText.Encode(payload)}\"", json);
        }
    }

    /// <exception cref="MessageFailedException">The payload does not fit the type.</exception>
    public T ReadJob(Message message, bool receivesNull)
    {
        string? problem;
        try
        {
            // As plain text, null is a word.
            bool isText = !message.IsPayloadNull && PayloadForm.IsText(message.DeclaredType);
            T? job = Read(message) ?? (isText && message.GetText() is T text ? text : default);
            problem = !message.IsPayloadNull && job is not null ? FindMismatch(message)
                : receivesNull || Nullable.GetUnderlyingType(typeof(T)) is not null ? null
                : "it is null; set WiberConsumerOptions.ReceiveNull to handle such jobs";
            if (problem is null)
            {
                return job!;
            }
        }
        catch (JsonException error)
        {
            problem = error.Message;
        }

        throw new MessageFailedException($"the payload does not fit the job type {JobType.Of(typeof(T)).Name}: {problem}");
    }

    public bool Fits(Message message)
    {
        try
        {
            ReadJob(message, receivesNull: false);
            return true;
        }
        catch (Exception error) when (error is MessageFailedException or ArgumentException)
        {
            // A constructor can reject the payload of another type.
            return false;
        }
    }

    /// <summary>Whether a payload fits the type, and has no other properties.</summary>
    public bool Matches(Message message) => Fits(message) && (AcceptsAnyType || ListNames(message).All(_properties.Contains));

    /// <summary>
    /// Whether a payload fits the type, and leaves no property at its default. A type without properties proves nothing.
    /// </summary>
    public bool IsComplete(Message message)
    {
        if (!Fits(message))
        {
            return false;
        }

        using JsonDocument document = Parse(message);
        return IsComplete(document.RootElement, json);
    }

    /// <summary>
    /// Lists the constructor parameters that a payload which fits lacks, unless its sender omitted them or an earlier one has
    /// lacked them. .NET 8 does not reveal a constructor's parameters, so each property of a type that needs arguments counts.
    /// </summary>
    public string[] ListNewlyMissing(Message message)
    {
        if (AcceptsAnyType || message.IsPayloadNull)
        {
            return [];
        }

        using JsonDocument document = Parse(message);
        return [.. AbsentProperty.List(document.RootElement, json)
            .Where(each => each.Owner.CreateObject is null || each.Owner.Type.IsValueType)
            .Where(each => AbsentProperty.ReadOmitted(message)?.Contains(each.Path) != true)
            .Select(each => $"{each.Owner.Type.Name}.{each.Name}")
            .Where(name => _reported.TryAdd(name, true))];
    }

    private static bool IsComplete(JsonElement value, JsonTypeInfo type) => (type.Kind, value.ValueKind) switch
    {
        (JsonTypeInfoKind.Object, JsonValueKind.Object) =>
            ListProperties(type) is { Count: > 0 } names && names.IsSubsetOf(value.EnumerateObject().Select(each => each.Name)),
        (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) =>
            !type.Options.TryGetTypeInfo(JobPayload.ItemOf(type.Type), out JsonTypeInfo? item)
            || value.EnumerateArray().All(each => IsComplete(each, item)),
        _ => true,
    };

    private static HashSet<string> ListProperties(JsonTypeInfo type) => new(
        type.Properties.Where(AbsentProperty.IsSerialized).Select(property => property.Name),
        type.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);

    private static JsonDocument Parse(Message message) =>
        JsonDocument.Parse(
            message.GetBytes(),
            new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = int.MaxValue });

    private static string[] ListNames(Message message)
    {
        using JsonDocument document = Parse(message);
        JsonElement root = document.RootElement;
        return root.ValueKind == JsonValueKind.Object ? [.. root.EnumerateObject().Select(each => each.Name)] : [];
    }

    private static string Join(IEnumerable<string> names) => string.Join(", ", names.Take(ShownNamesMax).DefaultIfEmpty("none"));

    /// <summary>A missing or an extra property alone is no mismatch, because a deploy can add or remove one.</summary>
    private string? FindMismatch(Message message)
    {
        if (_properties.Count == 0 || json.PolymorphismOptions is not null || json.Properties.Any(each => each.IsExtensionData))
        {
            return null;
        }

        string[] names = ListNames(message);
        string[] missing = [.. _properties.Except(names, _properties.Comparer)];
        bool mayBeEmpty =
            json.CreateObject is not null || (JobType.Read(message) is { } named && JobType.Of(typeof(T)).Includes(named));
        if (missing.Length == _properties.Count && !(names.Length == 0 && mayBeEmpty))
        {
            return $"it has none of the properties {Join(_properties)}; its own are: {Join(names)}";
        }

        return (
            from name in missing.Length == 0 ? [] : names
            where !_properties.Contains(name)
            let meant = Array.Find(missing, each => Spelling.Resembles(name, each, typosMax: each.Length > ShortNameMax ? 1 : 0))
            where meant is not null
            select $"it has the property \"{name}\" instead of \"{meant}\"").FirstOrDefault();
    }
}
