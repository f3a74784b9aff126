using System.Globalization;
using Wiber.Client.Messages;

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
    public const string ParentHeader = "wiber-job-parent";
    public const string AfterHeader = "wiber-job-after";
    public const string LeaseHeader = "wiber-job-parent-lease";

    private const int OffsetBits = 48;

    /// <summary>The lease of the parent's attempt that sends the batch, or 0 if the sender is not an attempt.</summary>
    public ulong Lease { get; init; }

    public string Queue => Parent.Split('/', 2)[0];

    public string Id => Parent.Split('/', 2)[1];

    /// <summary>Each job of the batch ends with them.</summary>
    public MessageHeader[] Headers => Lease == 0
        ? [ParentName]
        : [ParentName, new(LeaseHeader, Lease.ToString(CultureInfo.InvariantCulture))];

    private MessageHeader ParentName => new(Waits ? AfterHeader : ParentHeader, Parent);

    public static bool IsIn(in MessageBatchReader batch) => BatchKinds.Of(batch) == BatchKind.Children;

    public static RunLink Read(MessageBatchReader batch)
    {
        batch.MoveNext();
        MessageHeader[] headers = batch.Current.Headers.ToArray();
        MessageHeader header = headers.Last(each => each.Name is ParentHeader or AfterHeader);
        ulong position = batch.Witness!.Value;
        return new RunLink(
            header.FindText()!, (int)(position >> OffsetBits), (long)(position & ((1UL << OffsetBits) - 1)),
            header.Name == AfterHeader)
        {
            Lease = headers[^1] is { Name: LeaseHeader } last ? ulong.Parse(last.FindText()!, CultureInfo.InvariantCulture) : 0,
        };
    }

    public byte[] AddTo(ReadOnlySpan<byte> batch) =>
        BatchCondition.Add(batch, BatchKinds.ChildrenMark, ((ulong)Partition << OffsetBits) | (ulong)Offset);
}
