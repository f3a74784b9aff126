using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Unicode;

namespace Wiber.Client.Messages;

/// <summary>Represents a message header. Names can repeat, and order is preserved.</summary>
/// <param name="Name">A single line of text of 1 to 128 UTF-8 bytes, or up to 1,024 in messages that allow binary fields.</param>
/// <param name="Value">
/// The text value, at most 4,096 UTF-8 bytes, or 64 KiB in messages that allow binary fields. It is empty for a binary value.
/// </param>
[JsonConverter(typeof(MessageHeaderConverter))]
public readonly record struct MessageHeader(string Name, string Value)
{
    /// <summary>
    /// Creates a header with a binary or null value, for messages with <see cref="MessageContent.TakesBytes"/>.
    /// </summary>
    public static MessageHeader OfBytes(string name, ReadOnlyMemory<byte>? value) =>
        new(name, "") { Bytes = value, IsNull = value is null };

    /// <summary>Creates a header from a byte array or null, for messages with <see cref="MessageContent.TakesBytes"/>.</summary>
    public static MessageHeader OfBytes(string name, byte[]? value) =>
        OfBytes(name, value is null ? default(ReadOnlyMemory<byte>?) : new ReadOnlyMemory<byte>(value));

    /// <summary>Gets the binary value, if the header has one instead of <see cref="Value"/>.</summary>
    public ReadOnlyMemory<byte>? Bytes { get; private init; }

    /// <summary>Gets a value indicating whether the value is null rather than empty.</summary>
    public bool IsNull { get; private init; }

    internal MessageField ValueField => IsNull ? default : Bytes is { } bytes ? bytes.Span : Value;

    /// <summary>Returns the value as text, even if it was specified as bytes, or null if it is null or not valid UTF-8.</summary>
    public string? FindText() => Bytes is { } bytes
        ? Utf8.IsValid(bytes.Span) ? Encoding.UTF8.GetString(bytes.Span) : null
        : IsNull ? null : Value;

    /// <summary>Converts headers to a dictionary of text values. For a repeated name, the last text value is used.</summary>
    public static IReadOnlyDictionary<string, string> ToTexts(IEnumerable<MessageHeader> headers)
    {
        ArgumentNullException.ThrowIfNull(headers);
        var texts = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (MessageHeader header in headers)
        {
            if (header.FindText() is { } text)
            {
                texts[header.Name] = text;
            }
        }

        return texts;
    }
}

/// <summary>Keys of bytes, which need not be there.</summary>
internal static class GivenBytes
{
    /// <summary>
    /// The bytes, or null where a null array was given: C# makes memory of it, which would count as an empty key. That is text,
    /// and has a property of its own.
    /// </summary>
    public static ReadOnlyMemory<byte>? Of(ReadOnlyMemory<byte>? value) =>
        value is { } bytes && bytes.Equals(default(ReadOnlyMemory<byte>)) ? null : value;
}

/// <summary>
/// Converts headers to and from the API's <c>headerList</c> format: <c>{"name", "value"}</c>, or <c>{"name", "valueBase64"}</c>
/// for binary values. A null value is JSON null.
/// </summary>
/// <remarks>It is public because an application's own source-generated JSON context must create it.</remarks>
public sealed class MessageHeaderConverter : JsonConverter<MessageHeader>
{
    /// <exception cref="JsonException">The JSON is not a valid header. The message states the reason.</exception>
    /// <inheritdoc/>
    public override MessageHeader Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw new JsonException("a header must be an object such as {\"name\": \"a\", \"value\": \"x\"}");
        }

        string? name = null;
        MessageHeader? value = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            string field = reader.GetString()!;
            reader.Read();
            if (field is "value" or "valueBase64")
            {
                value = value is null
                    ? ReadValue(ref reader, field)
                    : throw new JsonException("a header must have only one \"value\" or \"valueBase64\"");
            }
            else if (field == "name" && reader.TokenType == JsonTokenType.String)
            {
                name = reader.GetString();
            }
            else
            {
                reader.Skip();
            }
        }

        return name is null ? throw new JsonException("a header must have a \"name\" that is a string")
            : value is { } found ? found with { Name = name }
            : throw new JsonException($"header \"{name}\" has neither \"value\" nor \"valueBase64\"");
    }

    /// <inheritdoc/>
    public override void Write(Utf8JsonWriter writer, MessageHeader value, JsonSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteStartObject();
        writer.WriteString("name", value.Name);
        if (value.IsNull || value.FindText() is not null)
        {
            writer.WriteString("value", value.FindText());
        }
        else
        {
            writer.WriteBase64String("valueBase64", value.Bytes!.Value.Span);
        }

        writer.WriteEndObject();
    }

    private static MessageHeader ReadValue(ref Utf8JsonReader reader, string field)
    {
        if (reader.TokenType == JsonTokenType.Null)
        {
            return MessageHeader.OfBytes("", null);
        }

        if (reader.TokenType != JsonTokenType.String)
        {
            throw new JsonException($"the \"{field}\" of a header must be a string or null");
        }

        return field == "value" ? new MessageHeader("", reader.GetString()!)
            : reader.TryGetBytesFromBase64(out byte[]? bytes) ? MessageHeader.OfBytes("", bytes)
            : throw new JsonException("the \"valueBase64\" of a header is not valid base64");
    }
}
