using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Client.Hosting;

/// <summary>Serializes jobs and their results, with the types that a worker or PowerShell needs to read them.</summary>
internal static class JobPayload
{
    /// <summary>Such a type does not tell which job it holds.</summary>
    public static bool HoldsAnyJson(Type type) => typeof(JsonNode).IsAssignableFrom(type)
        || type == typeof(object) || type == typeof(JsonElement) || type == typeof(JsonElement?) || type == typeof(JsonDocument);

    public static Type ItemOf(Type collection) =>
        collection.GetElementType() ?? collection.GenericTypeArguments.LastOrDefault() ?? typeof(object);

    /// <exception cref="ArgumentException">The payload's types exceed the limit of their header.</exception>
    public static OutgoingMessage Write<T>(TopicMessage<T> job, JsonTypeInfo<T> json)
    {
        OutgoingMessage message = job.Serialize(json);
        JsonTypeInfo actual = json;
        if (FindActualType(job.Value, json) is { } derived)
        {
            (actual, message) = (derived, message with { Payload = JsonSerializer.SerializeToUtf8Bytes(job.Value, derived) });
        }

        if (!HoldsAnyJson(actual.Type))
        {
            message = JobType.Of(actual.Type).AddTo(message);
        }

        using var document = JsonDocument.Parse(message.Payload, new() { MaxDepth = actual.Options.MaxDepth });
        message = AbsentProperty.AddOmitted(message, document.RootElement, actual);
        string? types = FindTypes(document.RootElement, actual.Type, actual.Options);
        if (types is not null && !PayloadTypes.Fits(types))
        {
            throw new ArgumentException(
                "the job has too many dates or dictionaries to describe their types to a worker; replace a large dictionary with a "
                + "list of records, or split the job",
                nameof(job));
        }

        return types is null ? message : message.WithHeaders(new MessageHeader(PayloadTypes.Header, types));
    }

    /// <inheritdoc cref="PayloadVersions.AreSameJob"/>
    public static bool IsEarlierVersion<T>(Message earlier, T? job, JsonTypeInfo<T> declared) =>
        PayloadVersions.AreSameJob(earlier, job, FindActualType(job, declared) ?? declared);

    /// <summary>Stores a handler's result, with its acknowledgement if the queue keeps output anyway.</summary>
    public static Task StoreResultAsync<T>(IRunningJob job, T result, JsonTypeInfo<T> json)
    {
        if (job is not { Postponement: null, PermanentError: null })
        {
            return Task.CompletedTask;
        }

        // The handler has finished, so another attempt would only repeat its work.
        byte[] value;
        try
        {
            value = JsonSerializer.SerializeToUtf8Bytes(result, json);
        }
        catch (Exception error) when (error is JsonException or ArgumentException or NotSupportedException or InvalidOperationException)
        {
            job.FailPermanently($"the handler finished, but its result cannot be serialized: {error.Message}");
            return Task.CompletedTask;
        }

        OutgoingMessage output = JobResultFormat.Write(value, FindTypes(value, json));
        if (output.Payload.Length > JobOutput.BytesMax)
        {
            job.FailPermanently(
                $"the handler finished, but its result has {output.Payload.Length} bytes, which exceeds the limit of "
                + $"{JobOutput.BytesMax}; return a reference to the data");
        }
        else if (job.KeepsOutput)
        {
            job.SetOutput(output, isTruncated: false);
        }
        else
        {
            return job.StoreOutputAsync(output, CancellationToken.None);
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// Returns the metadata of a job that was passed as an object, an interface or an abstract class, or else null.
    /// </summary>
    private static JsonTypeInfo? FindActualType(object? job, JsonTypeInfo declared) =>
        (declared.Type == typeof(object)
            || (declared is { Type.IsAbstract: true, Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }))
        && job?.GetType() is { IsGenericType: false } type
        && declared.Options.TryGetTypeInfo(type, out JsonTypeInfo? actual)
            ? actual
            : null;

    /// <summary>
    /// A converter can write a date or time in a format that a reader would misread, such as with the day first.
    /// </summary>
    private static bool HasStandardFormat(JsonElement value, Type type)
    {
        CultureInfo culture = CultureInfo.InvariantCulture;
        return type == typeof(DateTime) || type == typeof(DateTimeOffset)
            ? value.TryGetDateTime(out _) || value.TryGetDateTimeOffset(out _)
            : type == typeof(DateOnly) ? DateOnly.TryParseExact(value.GetString(), "O", culture, DateTimeStyles.None, out _)
            : (type != typeof(TimeSpan) && type != typeof(TimeOnly))
                || (value.GetString()!.Count(c => c == ':') == 2
                    && TimeSpan.TryParseExact(value.GetString(), "c", culture, out _));
    }

    private static string? FindTypes(ReadOnlyMemory<byte> payload, JsonTypeInfo json)
    {
        using var document = JsonDocument.Parse(payload, new() { MaxDepth = json.Options.MaxDepth });
        return FindTypes(document.RootElement, json.Type, json.Options);
    }

    private static string? FindTypes(JsonElement value, Type type, JsonSerializerOptions options)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
        {
            return value.ValueKind == JsonValueKind.String && HasStandardFormat(value, type) ? PayloadTypes.OfString(type) : null;
        }

        Type item = ItemOf(type);
        return (options.TryGetTypeInfo(type, out JsonTypeInfo? json) ? json.Kind : JsonTypeInfoKind.None, value.ValueKind) switch
        {
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) =>
                PayloadTypes.OfItems([.. value.EnumerateArray().Select(each => FindTypes(each, item, options))]),
            (JsonTypeInfoKind.Dictionary, JsonValueKind.Object) => PayloadTypes.OfProperties(
                value.EnumerateObject().Select(each => (each.Name, FindTypes(each.Value, item, options))), isHashtable: true),
            (JsonTypeInfoKind.Object, JsonValueKind.Object) => PayloadTypes.OfProperties(json!.Properties.Select(property => (
                property.Name,
                property.CustomConverter is null && value.TryGetProperty(property.Name, out JsonElement inner)
                    ? FindTypes(inner, property.PropertyType, options)
                    : null))),
            _ => null,
        };
    }
}
