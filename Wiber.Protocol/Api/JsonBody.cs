using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Wiber.Protocol.Api;

/// <summary>
/// Parses the request bodies of nodes and the gateway. An error names the field, but not its value, which may be a secret.
/// </summary>
internal static class JsonBody
{
    private const string Root = "$";

    /// <param name="body">The body.</param>
    /// <param name="type">Its contract.</param>
    /// <param name="reject">Creates the exception for a description of what is wrong.</param>
    public static T Parse<T>(ReadOnlySequence<byte> body, JsonTypeInfo<T> type, Func<string, Exception> reject)
        where T : class
    {
        try
        {
            var reader = new Utf8JsonReader(body);
            T? value = JsonSerializer.Deserialize(ref reader, DurationFields.AddTo(type));

            // This throws if data follows the document.
            reader.Read();
            return value ?? throw reject("the request body must be a JSON object, not null");
        }
        catch (JsonException error)
        {
            throw reject(body.IsEmpty ? "the request body is empty, but must be a JSON object" : Explain(body, type, error.Path));
        }
    }

    /// <summary>The serializer's own messages name .NET types, and it reports a missing field in no other way.</summary>
    private static string Explain(ReadOnlySequence<byte> body, JsonTypeInfo type, string? failedPath)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return FindFault(document.RootElement, type, Root, failedPath) ?? $"{NameOf(failedPath)} has an invalid value";
        }
        catch (JsonException error)
        {
            return $"the request body is not valid JSON at line {error.LineNumber + 1}, byte {error.BytePositionInLine + 1}";
        }
        catch (InvalidOperationException)
        {
            return "the request body has a field name that is not valid Unicode";
        }
    }

    private static string? FindFault(JsonElement value, JsonTypeInfo? type, string path, string? failedPath) =>
        type is null ? null : (type.Kind, value.ValueKind) switch
        {
            (JsonTypeInfoKind.Object, JsonValueKind.Object) => FindFieldFault(value, type, path, failedPath),
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) => value.EnumerateArray()
                .Select((item, i) => FindFault(item, ItemTypeOf(type), $"{path}[{i}]", failedPath))
                .FirstOrDefault(fault => fault is not null),
            _ => path == failedPath && DescribeType(type) is { } expected ? $"{NameOf(path)} must be {expected}" : null,
        };

    private static string? FindFieldFault(JsonElement value, JsonTypeInfo type, string path, string? failedPath)
    {
        JsonSerializerOptions options = type.Options;
        StringComparer names = options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        var known = type.Properties.Where(each => each.Get is not null).ToDictionary(each => each.Name, names);
        bool isStrict = (type.UnmappedMemberHandling ?? options.UnmappedMemberHandling) == JsonUnmappedMemberHandling.Disallow;
        foreach (JsonProperty field in value.EnumerateObject())
        {
            string inner = $"{path}.{field.Name}";
            if (!known.TryGetValue(field.Name, out JsonPropertyInfo? property) && isStrict)
            {
                return $"{NameOf(inner)} is unknown (supported fields: {string.Join(", ", known.Keys)})";
            }

            if (inner == failedPath && DurationFields.IsDuration(field.Name))
            {
                return $"{NameOf(inner)} must be {DurationFields.Expected}";
            }

            if (property is not null
                && FindFault(field.Value, InfoOf(property.PropertyType, options), inner, failedPath) is { } fault)
            {
                return fault;
            }
        }

        string? missing = known.Values.Where(each => each.IsRequired).Select(each => each.Name)
            .Except(value.EnumerateObject().Select(each => each.Name), names).FirstOrDefault();
        return missing is null ? null : $"{NameOf($"{path}.{missing}")} is missing";
    }

    private static JsonTypeInfo? ItemTypeOf(JsonTypeInfo list) =>
        InfoOf(list.Type.GetElementType() ?? list.Type.GenericTypeArguments[0], list.Options);

    private static JsonTypeInfo? InfoOf(Type type, JsonSerializerOptions options) =>
        options.TryGetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, out JsonTypeInfo? info) ? info : null;

    private static string NameOf(string? path) =>
        path is null or Root ? "the request body" : $"the field \"{path[Root.Length..].TrimStart('.')}\"";

    private static string? DescribeType(JsonTypeInfo type) => type.Kind switch
    {
        JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary => "a JSON object",
        JsonTypeInfoKind.Enumerable => "an array",
        _ when type.Type == typeof(string) => "a string",
        _ when type.Type == typeof(bool) => "true or false",
        _ when type.Type == typeof(int) => "a 32-bit integer",
        _ when type.Type == typeof(long) => "a 64-bit integer",
        _ when type.Type == typeof(ulong) => "a non-negative integer",
        _ when type.Type == typeof(double) => "a number",
        _ when type.Type == typeof(DateTimeOffset) => "an RFC 3339 time such as 2026-01-31T12:00:00Z",
        _ when type.Type == typeof(byte[]) || type.Type == typeof(ReadOnlyMemory<byte>) => "a base64 string",
        _ => null,
    };
}
