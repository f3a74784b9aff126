using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Platform.Measuring;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Publishing;

/// <summary>Reads what came together on a <see cref="PublishSession"/>.</summary>
internal sealed class PublishRequestReader(PipeReader input, TimeSpan requestTimeout, ResourceLimit memory)
    : RequestReader<PipelinedRequests>(input, requestTimeout, PublishFrame.RequestBytesMax, memory)
{
    protected override PipelinedRequests? TryTake(ref ReadOnlySequence<byte> buffer)
    {
        var requests = new List<PipelinedRequest>();
        while (TryReadLength(buffer, out uint bytes))
        {
            if (bytes > PublishFrame.RequestBytesMax)
            {
                return Faulty(requests, 0, Problem.TooLarge($"the request exceeds the limit of {PublishFrame.RequestBytesMax} bytes"));
            }

            if (buffer.Length - PublishFrame.LengthBytes < bytes)
            {
                break;
            }

            byte[] frame = buffer.Slice(PublishFrame.LengthBytes, bytes).ToArray();
            buffer = buffer.Slice(PublishFrame.LengthBytes + bytes);
            if (!PublishFrame.TryReadRequest(frame, out PublishFrameRequest header, out ReadOnlySpan<byte> batch)
                || !MessageBatchReader.TryOpen(batch, out MessageBatchReader reader, out _))
            {
                return Faulty(requests, header.Number, Problem.InvalidMessage(
                    "the request is corrupt, or is not a frame of the binary publish protocol"));
            }

            requests.Add(new PipelinedRequest(header, Encoding.ASCII.GetString(reader.Topic), frame, frame.Length - batch.Length));
        }

        return requests.Count > 0 ? new PipelinedRequests(requests) : null;
    }

    protected override PipelinedRequests TooSlow(string reason) =>
        Faulty([], 0, Problem.InvalidArgument($"the request timed out: {reason}"));

    protected override PipelinedRequests TooLong(int limit) =>
        Faulty([], 0, Problem.TooLarge($"the request exceeds the limit of {limit} bytes"));

    protected override PipelinedRequests TooMuch() => Faulty([], 0, Problem.Overloaded());

    private static PipelinedRequests Faulty(IReadOnlyList<PipelinedRequest> before, uint number, Problem problem) =>
        new(before) { Fault = new PipelineFault(number, problem) };

    private static bool TryReadLength(in ReadOnlySequence<byte> buffer, out uint bytes)
    {
        Span<byte> length = stackalloc byte[PublishFrame.LengthBytes];
        bytes = 0;
        if (buffer.Length < length.Length)
        {
            return false;
        }

        buffer.Slice(0, length.Length).CopyTo(length);
        bytes = BinaryPrimitives.ReadUInt32LittleEndian(length);
        return true;
    }
}

/// <summary>What came together.</summary>
/// <param name="All">The requests.</param>
internal sealed record PipelinedRequests(IReadOnlyList<PipelinedRequest> All)
{
    /// <summary>What came behind them and is no request; the connection ends there.</summary>
    public PipelineFault? Fault { get; init; }
}

/// <summary>Something that is no request.</summary>
/// <param name="Number">Its number, if it has one.</param>
/// <param name="Problem">What is wrong with it.</param>
internal sealed record PipelineFault(uint Number, Problem Problem);

/// <summary>A message as it came.</summary>
/// <param name="Header">What stands in front of it.</param>
/// <param name="Topic">Its topic.</param>
/// <param name="Frame">All of it.</param>
/// <param name="BatchStart">Where its batch begins.</param>
internal sealed record PipelinedRequest(PublishFrameRequest Header, string Topic, byte[] Frame, int BatchStart)
{
    public ReadOnlySpan<byte> Batch => Frame.AsSpan(BatchStart);
}
