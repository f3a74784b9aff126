using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.ObjectPool;
using Wiber.Node.Api.Problems;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Text;

namespace Wiber.Node.Api.Json;

/// <summary>Answers with a JSON document.</summary>
internal static class JsonAnswer
{
    public const string ContentType = "application/json";

    public static Task WriteAsync<T>(HttpResponse response, T document, JsonTypeInfo<T> type) =>
        WriteAsync(response, json => JsonSerializer.Serialize(json, document, type));

    public static Task WriteAsync(HttpResponse response, Action<Utf8JsonWriter> write, string contentType = ContentType) =>
        WriteAsync(response, (json, _) => write(json), contentType);

    /// <summary>
    /// Answers with what is written to the JSON writer or, while that has flushed all it had, to the buffer behind it.
    /// </summary>
    /// <remarks>
    /// An answer whose length is known goes out in one piece with its headers. One that ends by a mark of its own is two: to
    /// small answers that is a system call and a packet more, and another awakening of the client.
    /// </remarks>
    public static async Task WriteAsync(
        HttpResponse response, Action<Utf8JsonWriter, IBufferWriter<byte>> write, string contentType = ContentType)
    {
        JsonBuffer buffer = JsonBuffer.Rent();
        write(buffer.Json, buffer.Body);
        buffer.Json.Flush();
        response.ContentType = contentType;
        response.ContentLength = buffer.Body.WrittenCount;
        await response.BodyWriter.WriteAsync(buffer.Body.WrittenMemory, response.HttpContext.RequestAborted);
        buffer.Return();
    }
}

/// <summary>A JSON writer and the memory it writes to, used again for the next answer unless it grew large.</summary>
internal sealed class JsonBuffer : IResettable
{
    private const int KeptBytesMax = 16 * 1024;
    private const int KeptMax = 64;

    private static readonly ObjectPool<JsonBuffer> Kept =
        new DefaultObjectPool<JsonBuffer>(new DefaultPooledObjectPolicy<JsonBuffer>(), KeptMax);

    public JsonBuffer() => Json = new Utf8JsonWriter(Body, JsonText.Options);

    public ArrayBufferWriter<byte> Body { get; } = new();

    public Utf8JsonWriter Json { get; }

    public static JsonBuffer Rent() => Kept.Get();

    /// <summary>Gives it back. One that a failure left half written is better thrown away.</summary>
    public void Return() => Kept.Return(this);

    bool IResettable.TryReset()
    {
        Body.ResetWrittenCount();
        Json.Reset();
        return Body.Capacity <= KeptBytesMax;
    }
}

/// <summary>How values look in JSON.</summary>
internal static class JsonText
{
    /// <summary>As payloads are written: letters stay readable.</summary>
    public static readonly JsonWriterOptions Options = PayloadJson.Options;

    private const double UsPerMs = 1_000;

    /// <summary>Microseconds since 1970 as RFC 3339 in UTC.</summary>
    public static string Time(long timestampUs) => TimestampConverter.ToText(ToDate(timestampUs));

    public static DateTimeOffset ToDate(long timestampUs) => DateTimeOffset.UnixEpoch.AddTicks(timestampUs * TimeSpan.TicksPerMicrosecond);

    /// <summary>Writes a time that may not be known.</summary>
    public static void WriteTime(Utf8JsonWriter json, ReadOnlySpan<byte> name, long? timestampUs)
    {
        if (timestampUs is { } known)
        {
            json.WriteString(name, Time(known));
        }
        else
        {
            json.WriteNull(name);
        }
    }

    /// <summary>Writes a number that may not be known.</summary>
    public static void WriteNumber(Utf8JsonWriter json, ReadOnlySpan<byte> name, long? value)
    {
        if (value is { } known)
        {
            json.WriteNumber(name, known);
        }
        else
        {
            json.WriteNull(name);
        }
    }

    /// <summary>Writes microseconds that may not be known as milliseconds.</summary>
    public static void WriteMilliseconds(Utf8JsonWriter json, ReadOnlySpan<byte> name, long? us)
    {
        if (us is { } known)
        {
            json.WriteNumber(name, known / UsPerMs);
        }
        else
        {
            json.WriteNull(name);
        }
    }

    /// <summary>An RFC 3339 time as microseconds since 1970.</summary>
    public static bool TryParseTime(string text, out long timestampUs)
    {
        bool isTime = InstantText.TryParse(text, out DateTimeOffset time);
        timestampUs = isTime ? (time.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond : 0;
        return isTime;
    }

    /// <summary>An address without the slash that <see cref="Uri"/> puts at its end.</summary>
    public static string BaseAddress(Uri uri) => uri.GetLeftPart(UriPartial.Authority);
}

/// <summary>Reads a request body that is a small JSON document.</summary>
internal static class SmallBody
{
    /// <summary>Bytes of a document that names a few things.</summary>
    public const int BytesMax = 16 * 1024;

    /// <summary>Bytes of a document that lists partitions.</summary>
    public const int LargeBytesMax = 1024 * 1024;

    /// <param name="request">The request.</param>
    /// <param name="type">The document.</param>
    /// <param name="refuse">The problem for a body that is anything else.</param>
    /// <param name="bytesMax">The most that it may have.</param>
    /// <exception cref="ProblemException">It is too large, or not such a document.</exception>
    public static async Task<T> ReadAsync<T>(
        HttpRequest request, JsonTypeInfo<T> type, Func<string, Problem> refuse, int bytesMax = BytesMax)
        where T : class
    {
        ReadOnlySequence<byte> body = await ReadToEndAsync(request, bytesMax);
        try
        {
            return JsonBody.Parse(body, type, detail => new ProblemException(refuse(detail)));
        }
        finally
        {
            request.BodyReader.AdvanceTo(body.End);
        }
    }

    /// <summary>Refuses a list with null in it: reading JSON lets that through, whatever the document declares.</summary>
    /// <exception cref="ProblemException">There is one.</exception>
    public static void RequireNoNull<T>(IReadOnlyList<T> items, string field, Func<string, Problem> refuse)
        where T : class
    {
        if (items.Contains(null!))
        {
            throw new ProblemException(refuse($"{field} must not contain null"));
        }
    }

    private static async Task<ReadOnlySequence<byte>> ReadToEndAsync(HttpRequest request, int bytesMax)
    {
        while (true)
        {
            ReadResult result = await request.BodyReader.ReadAsync(request.HttpContext.RequestAborted);
            if (result.Buffer.Length > bytesMax)
            {
                request.BodyReader.AdvanceTo(result.Buffer.End);
                throw new ProblemException(Problem.TooLarge($"the request body exceeds the limit of {bytesMax} bytes; "
                    + "send less data per request"));
            }

            if (result.IsCompleted)
            {
                return result.Buffer;
            }

            request.BodyReader.AdvanceTo(result.Buffer.Start, result.Buffer.End);
        }
    }
}
