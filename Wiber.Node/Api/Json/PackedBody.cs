using System.IO.Compression;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Json;

/// <summary>
/// Unpacks bodies that came packed (<c>Content-Encoding</c>). Whoever reads one stops at the most that it takes, so no more than
/// that is ever unpacked, however small it came.
/// </summary>
internal sealed class PackedBody(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context) =>
        context.Request.Headers.ContentEncoding.Count == 0 ? next(context) : UnpackAsync(context);

    private async Task UnpackAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        string encoding = request.Headers.ContentEncoding.ToString();
        Stream packed = request.Body;
        Stream unpacked = Open(encoding, packed);
        request.Body = new DecompressedBody(unpacked, encoding);

        // Both are of the packed body.
        request.Headers.Remove("Content-Encoding");
        request.ContentLength = null;
        try
        {
            await next(context);
        }
        finally
        {
            request.Body = packed;
            await unpacked.DisposeAsync();
        }
    }

    private static Stream Open(string encoding, Stream packed) => encoding.Trim().ToLowerInvariant() switch
    {
        "gzip" or "x-gzip" => new GZipStream(packed, CompressionMode.Decompress, leaveOpen: true),
        "deflate" => new ZLibStream(packed, CompressionMode.Decompress, leaveOpen: true),
        "br" => new BrotliStream(packed, CompressionMode.Decompress, leaveOpen: true),
        "identity" => packed,
        _ => throw new ProblemException(new Problem(
            StatusCodes.Status415UnsupportedMediaType,
            WiberErrorCodes.UnsupportedContentType,
            $"unsupported content encoding \"{encoding}\"; use gzip, deflate or br, or send the body uncompressed")),
    };
}

/// <summary>
/// Discards the rest of a body when the response was sent before it had arrived. A client that is disconnected while it still
/// sends sees a broken connection instead of the response.
/// </summary>
internal sealed class LingeringClose(RequestDelegate next)
{
    /// <summary>Bytes of a body after which the connection is cut.</summary>
    public const long BytesMax = 1024L * 1024 * 1024;

    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(5);

    public async Task InvokeAsync(HttpContext context)
    {
        try
        {
            await next(context);
            bool hasBody = context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody ?? false;
            if (hasBody && context.Response.StatusCode >= StatusCodes.Status300MultipleChoices)
            {
                await LingerAsync(context);
            }
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException or InvalidOperationException
            && ClientDisconnect.HasOccurred(context))
        {
            // The error response or the rest of the body was interrupted. Completing a partial response is an invalid operation.
            ClientDisconnect.CloseConnection(context);
        }
    }

    /// <summary>Reads what a client still sends, and throws it away.</summary>
    /// <param name="input">What it sends.</param>
    /// <param name="silence">How long the client may make no progress.</param>
    /// <param name="time">The clock.</param>
    /// <param name="ended">Ends the reading.</param>
    /// <returns>Whether the input ended; false if the client stalled or exceeded <see cref="BytesMax"/>.</returns>
    /// <exception cref="OperationCanceledException">It was ended.</exception>
    public static async Task<bool> TryReadAwayAsync(PipeReader input, TimeSpan silence, TimeProvider time, CancellationToken ended)
    {
        using var stalled = new LinkedTimeout(time, ended);
        var progress = new ProgressTimeout(stalled, silence);
        try
        {
            for (long bytes = 0; bytes < BytesMax;)
            {
                progress.Report(bytes);
                ReadResult read = await input.ReadAsync(stalled.Token);
                bytes += read.Buffer.Length;
                input.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted)
                {
                    return true;
                }
            }
        }
        catch (OperationCanceledException) when (!ended.IsCancellationRequested)
        {
            // Silent.
        }

        return false;
    }

    private static async Task LingerAsync(HttpContext context)
    {
        try
        {
            await context.Response.CompleteAsync();
            if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
            {
                // Else a body that says that it is larger would not be read at all.
                size.MaxRequestBodySize = null;
            }

            if (!await TryReadAwayAsync(context.Request.BodyReader, Silence, TimeProvider.System, context.RequestAborted))
            {
                context.Abort();
            }
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException && !ClientDisconnect.HasOccurred(context))
        {
            // The body is malformed or too slow, and Kestrel closes the connection itself.
        }
    }
}
