using System.Buffers;
using System.IO.Pipelines;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Reads the requests of a connection in order. An incomplete request must keep arriving and has a size limit, because many stalled
/// requests would use up the node's memory.
/// </summary>
/// <param name="input">What the client sends.</param>
/// <param name="requestTimeout">How long an incomplete request may make no progress.</param>
/// <param name="bytesMax">Bytes of a request that is not whole yet.</param>
/// <param name="memory">Where they are counted together with those of all other requests.</param>
internal abstract class RequestReader<TRequest>(
    PipeReader input, TimeSpan requestTimeout, int bytesMax, ResourceLimit memory)
    where TRequest : class
{
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// The next request; nothing when the client sends no more. What has no end then may be half a request, and is none.
    /// </summary>
    public async Task<TRequest?> ReadAsync(CancellationToken ended)
    {
        using var slow = new LinkedTimeout(Time, ended);
        var progress = new ProgressTimeout(slow, requestTimeout);
        long held = 0;
        try
        {
            while (true)
            {
                ReadResult result;
                try
                {
                    result = await input.ReadAsync(slow.Token);
                }
                catch (OperationCanceledException) when (slow.IsCancellationRequested && !ended.IsCancellationRequested)
                {
                    return TooSlow(ProgressTimeout.Describe(requestTimeout));
                }

                ReadOnlySequence<byte> buffer = result.Buffer;
                if (TryTake(ref buffer) is { } request)
                {
                    input.AdvanceTo(buffer.Start);
                    return request;
                }

                if (buffer.Length > bytesMax)
                {
                    input.AdvanceTo(buffer.End);
                    return TooLong(bytesMax);
                }

                if (result.IsCompleted)
                {
                    return null;
                }

                if (buffer.Length > held && !memory.TryTake(buffer.Length - held))
                {
                    input.AdvanceTo(buffer.End);
                    return TooMuch();
                }

                held = Math.Max(held, buffer.Length);
                input.AdvanceTo(buffer.Start, buffer.End);
                if (held > 0)
                {
                    progress.Report(held);
                }
            }
        }
        finally
        {
            memory.Return(held);
        }
    }

    /// <summary>
    /// Takes a request off the buffer; nothing if it is not whole yet, and then only what is of no meaning may be taken.
    /// </summary>
    protected abstract TRequest? TryTake(ref ReadOnlySequence<byte> buffer);

    /// <summary>Creates the rejection of a request that has stopped arriving.</summary>
    protected abstract TRequest TooSlow(string reason);

    /// <summary>What to do about a request that is too long.</summary>
    protected abstract TRequest TooLong(int limit);

    /// <summary>What to do about a request that the node has no memory for beside all the others.</summary>
    protected abstract TRequest TooMuch();
}
