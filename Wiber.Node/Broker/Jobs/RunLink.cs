using Wiber.Client.Messages;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Jobs;

/// <summary>The parent that all jobs of a batch name.</summary>
/// <remarks>
/// Any producer can set a header, and mirrors and dead letters copy it. So the link counts only in a conditional batch with an
/// expected offset that cannot come from a client. The witness has the parent's position.
/// </remarks>
/// <param name="Parent">The parent, as <c>QUEUE/ID</c>.</param>
/// <param name="Partition">Its partition.</param>
/// <param name="Offset">Its offset.</param>
/// <param name="Waits">Whether the jobs wait for its run.</param>
internal sealed record RunLink(string Parent, int Partition, long Offset, bool Waits)
{
    private const int OffsetBits = 48;

    /// <summary>The lease of the parent's attempt that sends the batch, or 0 if the sender is not an attempt.</summary>
    public ulong Lease { get; init; }

    public string Queue => Parent.Split('/', 2)[0];

    public string Id => Parent.Split('/', 2)[1];

    public static bool IsIn(in MessageBatchReader batch) => BatchKinds.Of(batch) == BatchKind.Children;

    /// <summary>Reads the parent's position from the condition of a batch.</summary>
    public static RunLink Read(in MessageBatchReader batch, string parent, bool waits) => new(
        parent, (int)(batch.Witness!.Value >> OffsetBits), (long)(batch.Witness.Value & ((1UL << OffsetBits) - 1)), waits);

    public byte[] AddTo(ReadOnlySpan<byte> batch) =>
        BatchCondition.Add(batch, BatchKinds.ChildrenMark, ((ulong)Partition << OffsetBits) | (ulong)Offset);
}
