using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections.Features;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api.Reading;

/// <summary>
/// <c>GET /v1/topics/{topic}/batches?partition=0&amp;offset=0</c>: the batches that hold the messages of a partition from an
/// offset on, as they lie in the log, each behind its place, see <see cref="BatchFrame"/> and <see cref="BatchPlace"/>; with
/// <c>waitMs</c> a long poll.
/// </summary>
/// <remarks>
/// The batch that holds the offset is given whole. The content of messages that cannot be read is not given out. Headers
/// <c>Wiber-Next-Offset</c>, where to go on, and <c>Wiber-End-Offset</c>. Errors: 307 not_leader (with consistency=leader), 400
/// invalid_topic, invalid_argument, 404 unknown_topic, unknown_partition, 503 no_leader, overloaded, not_ready.
/// </remarks>
internal sealed class BatchFetchEndpoint(
    MessageBroker broker, NodeLimits limits, ReplicaStallWatch stall, ReadGate gate, CancellationToken stopping)
{
    public async Task HandleAsync(HttpContext context)
    {
        BatchFetchQuery query = BatchFetchQuery.Read(context);
        limits.RequireAnswerRoom(Caller.Of(context.Request));
        await gate.PassReadAsync(context, query.Consistency, (query.Topic, query.Partition ?? 0));
        if (broker.FindBounds(query.Topic, query.Partition ?? 0) is null)
        {
            await gate.ConfirmAbsenceAsync(context.RequestAborted);
        }

        using BatchReadResult result = await ReadAsync(query, context);
        switch (result.Status)
        {
            case ReadStatus.UnknownTopic:
                throw new ProblemException(Problem.UnknownTopic(query.Topic));
            case ReadStatus.UnknownPartition:
                throw new ProblemException(Problem.UnknownPartition(query.Topic, query.Partition ?? 0));
        }

        using MemoryUse held =
            limits.AnswerBytes.Hold(Caller.Of(context.Request).Grant?.Name, result.Batches.Sum(batch => (long)batch.Bytes));
        await BatchFetchResponse.WriteAsync(context.Response, result);
    }

    private async Task<BatchReadResult> ReadAsync(BatchFetchQuery query, HttpContext context)
    {
        long offset = query.Offset;
        BatchReadResult result = Read(query, offset);
        CancellationToken stalled = StalledReads.BeginLongPoll(stall, query.WaitMs);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping, stalled);
        waiting.CancelAfter(query.WaitMs);
        while (IsWaitedFor(result) && query.WaitMs > 0)
        {
            // What the reader was to get may have been removed, and he must not wait for it.
            offset = Math.Max(offset, result.NextOffset);
            Task coming = broker.WaitForMessagesAsync(query.Topic, query.Partition ?? 0, offset, waiting.Token);
            if (!await LongPoll.IsCompletedAsync(coming, context.RequestAborted))
            {
                StalledReads.RejectIfStalled(stalled);
                break;
            }

            result = Read(query, offset);
        }

        return result with { NextOffset = Math.Max(offset, result.NextOffset) };
    }

    private BatchReadResult Read(BatchFetchQuery query, long offset) =>
        broker.ReadBatches(query.Topic, query.Partition ?? RequireOnlyPartition(query.Topic), offset, query.BytesMax);

    private int RequireOnlyPartition(string topic)
    {
        int count = broker.FindTopic(topic)?.Partitions.Count ?? 0;
        return count <= 1
            ? 0
            : throw new ProblemException(Problem.InvalidArgument(
                $"batches are read from one partition, but topic \"{topic}\" has {count} partitions; "
                    + "specify partition=N in the query string"));
    }

    /// <summary>Nothing is there, all was looked at, and something may come.</summary>
    private static bool IsWaitedFor(BatchReadResult result) => result.Status == ReadStatus.Found
        ? result.Batches.Count == 0 && result.IsComplete
        : result.Status == ReadStatus.UnknownTopic;
}

/// <summary>
/// Answers with stored batches, straight from the memory that they were read into. A slow reader keeps a piece of its answer in
/// the node's buffers, not all of it twice.
/// </summary>
internal static class BatchFetchResponse
{
    public static async Task WriteAsync(HttpResponse response, BatchReadResult result)
    {
        response.ContentType = BatchFrame.MediaType;
        response.ContentLength = result.Batches.Sum(batch => (long)batch.Bytes);
        response.Headers[WiberHeaders.NextOffset] = result.NextOffset.ToString(CultureInfo.InvariantCulture);
        response.Headers[WiberHeaders.EndOffset] = result.EndOffset.ToString(CultureInfo.InvariantCulture);
        var body = new PiecedBody(response, response.ContentLength.Value);
        byte[] head = [];
        foreach (StoredBatch batch in result.Batches)
        {
            head = head.Length < batch.HeadBytes ? new byte[batch.HeadBytes] : head;
            batch.WriteHead(head);
            await body.WriteAsync(head.AsMemory(0, batch.HeadBytes));
            await body.WriteAsync(batch.Body);
        }
    }
}

/// <summary>
/// Gathers a response body in pieces of <see cref="ApiLimits.AnswerPieceBytes"/>, each one block of memory that is sent by one
/// call, as fast as the reader takes them (<see cref="PacedBody"/>). What is large is sent from where it lies.
/// </summary>
/// <param name="response">The response.</param>
/// <param name="bytesLeft">Bytes that will be written.</param>
internal sealed class PiecedBody(HttpResponse response, long bytesLeft)
{
    /// <summary>To copy less than that costs less than another call.</summary>
    private const int LentBytesMin = 32 * 1024;

    private readonly CancellationToken _aborted = response.HttpContext.RequestAborted;
    private readonly ClientSocket? _client = response.HttpContext.Features.Get<IConnectionSocketFeature>() as ClientSocket;
    private Memory<byte> _piece;
    private int _filled;

    /// <summary>Writes a part of the body, which must stay as it is until this returns.</summary>
    /// <exception cref="OperationCanceledException">The reader is gone, or has stopped and is cut off.</exception>
    public async ValueTask WriteAsync(ReadOnlyMemory<byte> content)
    {
        if (content.Length >= LentBytesMin && _client is not null && await TryLendAsync(_client, content))
        {
            await SendLentAsync(_client);
            return;
        }

        while (!content.IsEmpty)
        {
            if (_filled == 0)
            {
                int pieceBytes = (int)Math.Min(bytesLeft, ApiLimits.AnswerPieceBytes);
                _piece = response.BodyWriter.GetMemory(pieceBytes)[..pieceBytes];
            }

            int bytes = Math.Min(content.Length, _piece.Length - _filled);
            content.Span[..bytes].CopyTo(_piece.Span[_filled..]);
            content = content[bytes..];
            _filled += bytes;
            if (_filled == _piece.Length)
            {
                response.BodyWriter.Advance(_filled);
                bytesLeft -= _filled;
                _filled = 0;
                await PacedBody.WriteAsync(response, default, _aborted);
            }
        }
    }

    private async ValueTask<bool> TryLendAsync(ClientSocket client, ReadOnlyMemory<byte> content)
    {
        if (_filled > 0)
        {
            response.BodyWriter.Advance(_filled);
            bytesLeft -= _filled;
            _filled = 0;
        }

        if (!response.HasStarted)
        {
            await response.StartAsync(_aborted);
        }

        client.Lend(content);
        Memory<byte> room = response.BodyWriter.GetMemory(content.Length);
        bool isLent = Unsafe.AreSame(ref MemoryMarshal.GetReference(room.Span), ref MemoryMarshal.GetReference(content.Span));
        if (isLent)
        {
            response.BodyWriter.Advance(content.Length);
            bytesLeft -= content.Length;
        }

        client.Lend(default);
        return isLent;
    }

    /// <summary>Whoever lent the memory uses it again, so nothing of it may be on its way when this ends.</summary>
    private async Task SendLentAsync(ClientSocket client)
    {
        try
        {
            await PacedBody.WriteAsync(response, default, _aborted);
        }
        catch
        {
            await client.TakeBackAsync();
            throw;
        }
    }
}

/// <summary>The parameters of a read of batches.</summary>
internal sealed record BatchFetchQuery
{
    private const int BytesDefault = 1024 * 1024;

    public required string Topic { get; init; }

    /// <summary>The partition; may be left out where the topic has only one.</summary>
    public int? Partition { get; init; }

    public required long Offset { get; init; }

    public required int BytesMax { get; init; }

    public required int WaitMs { get; init; }

    public required string Consistency { get; init; }

    /// <exception cref="ProblemException">A parameter is unknown or unusable.</exception>
    public static BatchFetchQuery Read(HttpContext context)
    {
        HttpRequest request = context.Request;
        string topic = Query.Topic(context);
        Query.AllowOnly(request, "offset", "bytesMax", "waitMs", "partition", "consistency");
        return new BatchFetchQuery
        {
            Topic = topic,
            Partition = Query.Partition(request),
            Offset = Query.Number(request, "offset", 0, long.MaxValue) ?? 0,
            BytesMax = (int)(Query.Number(request, "bytesMax", 1, MessageBatchLimits.BatchBytesMax) ?? BytesDefault),
            WaitMs = (int)(Query.Milliseconds(request, "waitMs", ApiLimits.WaitMsMax) ?? 0),
            Consistency = Query.Choice(request, "consistency", ReadGate.Linearizable, ReadGate.Leader, ReadGate.Local),
        };
    }
}
