using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api;

/// <summary>Lets every field of a request that counts milliseconds also take a duration, such as <c>"1h30m"</c>.</summary>
internal static class DurationFields
{
    public const string Expected = "a number of milliseconds, or a duration such as 90s or 1h30m";

    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Extended = [];

    public static bool IsDuration(string name) =>
        name.EndsWith("Ms", StringComparison.Ordinal) || name.EndsWith("MsMax", StringComparison.Ordinal);

    public static JsonTypeInfo<T> AddTo<T>(JsonTypeInfo<T> type) =>
        (JsonTypeInfo<T>)Extended.GetValue(type.Options, Extend).GetTypeInfo(typeof(T));

    private static JsonSerializerOptions Extend(JsonSerializerOptions source)
    {
        var options = new JsonSerializerOptions(source) { TypeInfoResolver = source.TypeInfoResolver!.WithAddedModifier(Modify) };
        options.MakeReadOnly();
        return options;
    }

    private static void Modify(JsonTypeInfo type)
    {
        foreach (JsonPropertyInfo field in type.Properties.Where(field => IsDuration(field.Name)))
        {
            field.CustomConverter = field.PropertyType switch
            {
                Type each when each == typeof(long) => new Converter<long>(ms => ms),
                Type each when each == typeof(long?) => new Converter<long?>(ms => ms),
                Type each when each == typeof(int) => new Converter<int>(ToInt32),
                Type each when each == typeof(int?) => new Converter<int?>(ms => ToInt32(ms)),
                _ => field.CustomConverter,
            };
        }
    }

    private static int ToInt32(long ms) => ms is >= int.MinValue and <= int.MaxValue ? (int)ms : throw new JsonException();

    private sealed class Converter<T>(Func<long, T> convert) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType == JsonTokenType.Null && default(T) is null)
            {
                return default!;
            }

            if (reader.TokenType != JsonTokenType.String)
            {
                return convert(reader.GetInt64());
            }

            return Quantity.TryParseTime(reader.GetString()!, out long ms) ? convert(ms) : throw new JsonException();
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => throw new NotSupportedException();
    }
}
