using System.Buffers;
using System.IO.Pipelines;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Storage;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api.Publishing;

/// <summary>A request body in one piece, in pooled memory.</summary>
internal sealed class RequestBody : IDisposable
{
    private readonly ResourceLimit _budget;
    private readonly int _bytes;
    private byte[] _buffer;

    private RequestBody(ResourceLimit budget, byte[] buffer, int bytes)
    {
        _budget = budget;
        _buffer = buffer;
        _bytes = bytes;
    }

    public ReadOnlySpan<byte> Span => Memory.Span;

    public ReadOnlyMemory<byte> Memory => _buffer.AsMemory(0, _bytes);

    /// <summary>Reads a body to its end.</summary>
    /// <param name="request">The request.</param>
    /// <param name="budget">Where its memory is counted.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <param name="bytesMax">The most that it may have.</param>
    /// <exception cref="ProblemException">It is too large, or all bodies together are.</exception>
    /// <exception cref="BadHttpRequestException">It comes too slowly.</exception>
    public static async ValueTask<RequestBody> ReadAsync(
        HttpRequest request,
        ResourceLimit budget,
        CancellationToken cancellationToken,
        int bytesMax = ApiLimits.BodyBytesMax)
    {
        Problem? refusal = request.ContentLength > bytesMax ? TooLarge(bytesMax) : null;
        PipeReader reader = request.BodyReader;
        long held = 0;
        try
        {
            while (refusal is null)
            {
                ReadResult result = await reader.ReadAsync(cancellationToken);
                long bytes = result.Buffer.Length;
                refusal = bytes > bytesMax ? TooLarge(bytesMax) : budget.TryTake(bytes - held) ? null : Refused;
                held = refusal is null ? bytes : held;
                if (refusal is null && result.IsCompleted)
                {
                    RequestBody body = Take(reader, budget, result.Buffer);
                    held = 0;
                    return body;
                }

                reader.AdvanceTo(refusal is null ? result.Buffer.Start : result.Buffer.End, result.Buffer.End);
            }

            throw new ProblemException(refusal);
        }
        finally
        {
            budget.Return(held);
        }
    }

    /// <summary>Frees a body that was copied into log records. It stays charged to the budget, in place of the records.</summary>
    public void ReturnBuffer()
    {
        BufferPool.Shared.Return(_buffer);
        _buffer = [];
    }

    public void Dispose()
    {
        ReturnBuffer();
        _budget.Return(_bytes);
    }

    private static Problem Refused =>
        Problem.Overloaded() with { Detail = "the node is processing too many large requests, so nothing was stored; retry shortly" };

    private static Problem TooLarge(int bytesMax) => Problem.TooLarge($"the request body exceeds the limit of {bytesMax} bytes");

    private static RequestBody Take(PipeReader reader, ResourceLimit budget, ReadOnlySequence<byte> body)
    {
        int bytes = checked((int)body.Length);
        byte[] buffer = BufferPool.Shared.Rent(Math.Max(bytes, 1));
        body.CopyTo(buffer);
        reader.AdvanceTo(body.End);
        return new RequestBody(budget, buffer, bytes);
    }
}
