using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using Wiber.Client.Consuming;
using Wiber.Protocol.Text;

namespace Wiber.Client.Hosting;

/// <summary>Deserializes payloads. The serializer alone would read any JSON object as any type, with default values.</summary>
internal sealed class PayloadReader<T>
{
    private const int ShownNamesMax = 10;

    /// <summary>Names of up to this length, such as Date and Data, often differ by one letter without a typo.</summary>
    private const int ShortNameMax = 5;

    /// <summary>For such a type, text that is not JSON is corrupt.</summary>
    private static readonly bool HoldsAnyJson = JobPayload.HoldsAnyJson(typeof(T));

    private readonly JsonTypeInfo<T> _json;
    private readonly HashSet<string> _properties;
    private readonly bool _checksNames;
    private readonly bool _receivesNull;

    public PayloadReader(JsonTypeInfo<T> json, bool receivesNull)
    {
        _json = StrictJson.Of(json);
        _receivesNull = receivesNull || Nullable.GetUnderlyingType(typeof(T)) is not null;
        JsonPropertyInfo[] properties = [.. _json.Properties.Where(AbsentProperty.IsSerialized)];
        _properties = new(
            properties.Select(property => property.Name),
            json.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal);
        _checksNames = json.PolymorphismOptions is null && !properties.Any(each => each.IsExtensionData)
            && !properties.All(each => each.IsRequired);
    }

    /// <exception cref="MessageFailedException">The payload does not fit the type.</exception>
    public T Read(Message message)
    {
        string? problem;
        try
        {
            T? value = message.IsPayloadNull ? default : Deserialize(message);
            if (message.IsPayloadNull || value is null)
            {
                problem = _receivesNull ? null : "it is null; set WiberConsumerOptions.ReceiveNull to receive the type's default value";
            }
            else
            {
                problem = _checksNames ? FindMismatch(message) : null;
            }

            if (problem is null)
            {
                return value!;
            }
        }
        catch (JsonException error)
        {
            problem = error.Message;
        }

        throw new MessageFailedException($"the payload does not fit the type {typeof(T)}: {problem}");
    }

    private static string Join(IEnumerable<string> names) => string.Join(", ", names.Take(ShownNamesMax));

    /// <summary>Plain text is read as a JSON string, such as a date or the word null.</summary>
    private T? Deserialize(Message message)
    {
        byte[] payload = message.GetBytes();
        bool isText = _json.Kind == JsonTypeInfoKind.None && !HoldsAnyJson
            && PayloadForm.IsText(message.DeclaredType) && Utf8.IsValid(payload);
        try
        {
            return JsonSerializer.Deserialize(payload, _json) ?? (isText && message.GetText() is T text ? text : default);
        }
        catch (JsonException) when (isText)
        {
            return JsonSerializer.Deserialize($"\"{JsonEncodedText.Encode(payload)}\"", _json);
        }
    }

    /// <summary>A missing optional property or an extra one alone is not a mismatch, because a deploy can add or remove one.</summary>
    private string? FindMismatch(Message message)
    {
        using var document = JsonDocument.Parse(
            message.GetBytes(),
            new() { AllowTrailingCommas = true, CommentHandling = JsonCommentHandling.Skip, MaxDepth = int.MaxValue });
        string[] names = [.. document.RootElement.EnumerateObject().Select(each => each.Name)];
        string[] missing = [.. _properties.Except(names, _properties.Comparer)];
        if (missing.Length == _properties.Count && names.Length > 0)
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
