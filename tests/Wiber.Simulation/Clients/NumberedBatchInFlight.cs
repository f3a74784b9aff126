using System.Buffers.Binary;
using Wiber.Client.Messages;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Checks;

namespace Wiber.Simulation.Clients;

/// <summary>A batch that a <see cref="KafkaProducer"/> waits for.</summary>
/// <param name="numbers">Its messages, by which the checks know them.</param>
/// <param name="begunUs">When it was sent for the first time.</param>
internal sealed class NumberedBatchInFlight(ulong[] numbers, long begunUs)
{
    private const int PayloadBytes = 12;

    public ulong[] Numbers { get; } = numbers;

    public long BegunUs { get; } = begunUs;

    /// <summary>The producer's number of its first message.</summary>
    public int First { get; set; }

    /// <summary>What was asked for and not answered yet.</summary>
    public NumberedAttempt? Pending { get; set; }

    /// <summary>Some attempt had no answer.</summary>
    public bool MayBeStored { get; set; }

    /// <summary>The record of one attempt, which the node makes when the batch has arrived.</summary>
    public Proposal Encode(string topic, int partition, RecordNumbers numbers)
    {
        var writer = new MessageBatchWriter(LogRecordHeader.Bytes);
        writer.Begin(topic, partition, numbers);
        byte[] payload = new byte[PayloadBytes];
        foreach (ulong number in Numbers)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(payload, number);
            Check.That(writer.TryAdd(new MessageContent { Payload = payload }, out _), $"message {number} was not taken into its batch");
        }

        int bodyBytes = writer.BodyBytes;
        Memory<byte> record = writer.Detach(alignmentBytes: 8);
        uint checksum = Crc32C.Compute(record.Span.Slice(LogRecordHeader.Bytes, bodyBytes));
        return new Proposal(EntryKind.Messages, record, bodyBytes, checksum);
    }
}

/// <summary>A batch that was sent once: it is on its way to a node, then the node refuses or proposes it.</summary>
/// <param name="encode">Makes the record, with the numbers as the node completes them.</param>
internal sealed class NumberedAttempt(Func<RecordNumbers, Proposal> encode)
{
    private PendingProposal? _proposed;
    private ProposalResult? _refusal;

    public bool IsCompleted => _refusal is not null || _proposed?.Task.IsCompleted == true;

    /// <summary>How it ended; to be asked for once.</summary>
    public ProposalResult Result => _refusal ?? _proposed!.Task.Result;

    public PendingProposal Propose(RecordNumbers numbers) => _proposed = new PendingProposal(encode(numbers));

    public void Refuse(ProposalStatus status) => _refusal = new ProposalResult(status);
}
