using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;

namespace Wiber.Gateway;

/// <summary>Bodies of requests and answers as JSON.</summary>
internal static class JsonAnswer
{
    private const int FirstBytesMax = 64 * 1024;

    /// <summary>Answers 200 with a document.</summary>
    public static async Task WriteAsync<T>(HttpContext context, T document, JsonTypeInfo<T> type)
    {
        context.Response.ContentType = "application/json";
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(document, type);
        context.Response.ContentLength = json.Length;
        await context.Response.Body.WriteAsync(json, context.RequestAborted);
    }

    /// <summary>Reads the document that a request carries.</summary>
    /// <exception cref="ProblemException">The body is larger than it may be, or not such a document.</exception>
    public static async Task<T> ReadAsync<T>(HttpContext context, JsonTypeInfo<T> type, int bytesMax)
        where T : class => Parse(await ReadDocumentAsync(context, bytesMax), type);

    /// <summary>Reads the document that a request carries; null if its body is empty.</summary>
    /// <exception cref="ProblemException">The body is larger than it may be, or not such a document.</exception>
    public static async Task<T?> FindAsync<T>(HttpContext context, JsonTypeInfo<T> type, int bytesMax)
        where T : class
    {
        ReadOnlyMemory<byte> body = await ReadDocumentAsync(context, bytesMax);
        return body.IsEmpty ? null : Parse(body, type);
    }

    /// <summary>Reads a body whole.</summary>
    /// <exception cref="ProblemException">It is larger than it may be, or all bodies together are.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadBodyAsync(HttpContext context, int bytesMax)
    {
        try
        {
            return await ReadAllAsync(context, context.Request.Body, context.Request.ContentLength, bytesMax);
        }
        catch (IOException error)
        {
            throw AbandonBody(context, error);
        }
    }

    /// <summary>Closes the connection after a failed read of the request body, and returns the exception to throw.</summary>
    public static Exception AbandonBody(HttpContext context, IOException error)
    {
        // After a failed read, Kestrel throws and logs if it reads from the connection again.
        context.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
        if (error is BadHttpRequestException)
        {
            return error;
        }

        context.Abort();
        return new ConnectionAbortedException("the client disconnected", error);
    }

    /// <summary>Reads a body whole, of a request or of a node's answer to it.</summary>
    /// <inheritdoc cref="ReadBodyAsync"/>
    public static async Task<ReadOnlyMemory<byte>> ReadAllAsync(HttpContext context, Stream source, long? length, int bytesMax)
    {
        // A length is only a promise: memory grows with what has come.
        var body = new MemoryStream((int)Math.Min(length ?? 0, Math.Min(bytesMax, FirstBytesMax)));
        byte[] block = new byte[16 * 1024];
        int read;
        HeldBody? held = context.Features.Get<HeldBody>();
        while ((read = await IdleRead.ReadAsync(source, block, IdleRead.Timeout, context.RequestAborted)) > 0)
        {
            held?.Take(read);
            body.Write(block, 0, read);
            if (body.Length > bytesMax)
            {
                throw new ProblemException(new GatewayProblem(
                    StatusCodes.Status413PayloadTooLarge, "too_large", $"the request body exceeds the limit of {bytesMax} bytes"));
            }
        }

        return body.GetBuffer().AsMemory(0, (int)body.Length);
    }

    private static Task<ReadOnlyMemory<byte>> ReadDocumentAsync(HttpContext context, int bytesMax) =>
        context.Request.Headers.ContentEncoding.Count == 0
            ? ReadBodyAsync(context, bytesMax)
            : throw new ProblemException(new GatewayProblem(
                StatusCodes.Status415UnsupportedMediaType,
                "unsupported_content_type",
                $"the gateway does not support Content-Encoding {context.Request.Headers.ContentEncoding}; send the body uncompressed"));

    private static T Parse<T>(ReadOnlyMemory<byte> body, JsonTypeInfo<T> type)
        where T : class => JsonBody.Parse(new(body), type, detail => new ProblemException(GatewayProblem.Invalid(detail)));
}
