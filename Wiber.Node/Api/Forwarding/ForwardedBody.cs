using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Forwarding;

/// <summary>
/// A client's body on its way to the leader, piece by piece as it comes. There is one for every request that changes something, if
/// only an empty one: HttpClient sends a request without content again by itself when a kept connection breaks.
/// </summary>
/// <param name="request">The client's request.</param>
/// <param name="watch">Is notified of each chunk.</param>
internal sealed class ForwardedBody(HttpRequest request, ForwardWatch watch) : HttpContent
{
    /// <summary>A body up to this size can be sent to another leader, if the first one did nothing.</summary>
    private const int BytesKept = 64 * 1024;

    /// <summary>Whether the leader may have all of it; as long as it does not, it can have done nothing.</summary>
    public bool MayBeWhole { get; private set; }

    /// <summary>Whether all of it can be read from the request again.</summary>
    public bool IsKept { get; private set; } = true;

    /// <summary>What was wrong with the body, and not with the leader.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Whether a request has a body that could have been read.</summary>
    public static bool IsIn(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody ?? true;

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        long sent = 0;
        ReadResult read;
        do
        {
            read = await ReadAsync(cancellationToken);
            ReadOnlySequence<byte> next = IsKept ? read.Buffer.Slice(sent) : read.Buffer;
            sent += next.Length;
            IsKept = sent <= BytesKept;
            MayBeWhole = read.IsCompleted || sent == request.ContentLength;
            try
            {
                RequireSize(sent);
                foreach (ReadOnlyMemory<byte> piece in next)
                {
                    await stream.WriteAsync(piece, cancellationToken);
                    watch.NoteProgress();
                }
            }
            finally
            {
                request.BodyReader.AdvanceTo(IsKept ? read.Buffer.Start : read.Buffer.End, read.Buffer.End);
            }
        }
        while (!read.IsCompleted);
    }

    protected override bool TryComputeLength(out long length)
    {
        long? known = IsIn(request) ? request.ContentLength : 0;
        length = known ?? 0;
        return known is not null;
    }

    private async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await request.BodyReader.ReadAsync(cancellationToken);
        }
        catch (IOException exception)
        {
            Failure = exception;
            throw;
        }
    }

    private void RequireSize(long bytes)
    {
        if (bytes > ApiLimits.BodyBytesMax)
        {
            Failure = new ProblemException(Problem.TooLarge($"the request body exceeds the limit of {ApiLimits.BodyBytesMax} bytes"));
            throw Failure;
        }
    }
}
