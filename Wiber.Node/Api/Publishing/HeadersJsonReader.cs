using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Writes;

namespace Wiber.Node.Api.Publishing;

/// <summary>Takes the headers of a message out of JSON.</summary>
internal static class HeadersJsonReader
{
    private static readonly MessageHeaderConverter Converter = new();

    /// <summary>Reads <c>headers</c>: <c>{"name": "value"}</c>.</summary>
    /// <exception cref="ProblemException">It is something else, or has too many.</exception>
    public static MessageHeader[]? ReadTexts(ref Utf8JsonReader json, RoutedBatch batch)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        if (json.TokenType != JsonTokenType.StartObject)
        {
            throw MessageJsonReader.Invalid(
                batch, $"headers must be an object of strings, not {MessageJsonReader.Name(json.TokenType)}");
        }

        var headers = new List<MessageHeader>();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            string name = json.GetString()!;
            json.Read();
            if (headers.Exists(header => header.Name == name))
            {
                throw MessageJsonReader.Invalid(batch, $"header \"{name}\" is specified twice; use headerList to repeat a header name");
            }

            Add(headers, batch, json.TokenType == JsonTokenType.String
                ? new MessageHeader(name, json.GetString()!)
                : throw MessageJsonReader.Invalid(
                    batch, $"header \"{name}\" must be a string, not {MessageJsonReader.Name(json.TokenType)}"));
        }

        return [.. headers];
    }

    /// <summary>Reads <c>headerList</c>: <c>[{"name": "a", "value": "x"}, {"name": "a", "valueBase64": "AAE="}]</c>.</summary>
    /// <exception cref="ProblemException">It is something else, or has too many.</exception>
    public static MessageHeader[]? ReadList(ref Utf8JsonReader json, RoutedBatch batch)
    {
        if (json.TokenType == JsonTokenType.Null)
        {
            return null;
        }

        if (json.TokenType != JsonTokenType.StartArray)
        {
            throw MessageJsonReader.Invalid(
                batch, $"headerList must be an array of headers, not {MessageJsonReader.Name(json.TokenType)}");
        }

        var headers = new List<MessageHeader>();
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            try
            {
                Add(headers, batch, Converter.Read(ref json, typeof(MessageHeader), WiberJsonContext.Default.Options));
            }
            catch (JsonException exception)
            {
                throw MessageJsonReader.Invalid(batch, $"headerList: {exception.Message}");
            }
        }

        return [.. headers];
    }

    private static void Add(List<MessageHeader> headers, RoutedBatch batch, MessageHeader header)
    {
        headers.Add(header);
        if (headers.Count > MessageBatchLimits.WideHeadersMax)
        {
            throw MessageJsonReader.Refused(batch, MessageBatchError.TooManyHeaders);
        }
    }
}
