using System.Buffers.Text;
using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

/// <summary>
/// How a job was started, and the only codec of the headers that store it. The default is a job that can run at once.
/// </summary>
internal readonly record struct JobStart
{
    private const string ParentHeader = "wiber-job-parent";
    private const string AfterHeader = "wiber-job-after";
    private const string LeaseHeader = "wiber-job-parent-lease";

    private static readonly byte[] DueHeader = Encoding.UTF8.GetBytes(QueueJob.DueHeader);

    /// <summary>The calendar time at which a delayed job is due, or 0.</summary>
    public long DueUs { get; init; }

    /// <summary>It is stored for a whole batch, and from then on in the run, so only <see cref="ReadParent"/> reads it.</summary>
    public RunLink? Parent { get; init; }

    /// <summary>For the copy of a dead letter, the only queue that runs it.</summary>
    public string? SentBackTo { get; private init; }

    /// <summary>For a copy, the offset of the dead job if it is in the same partition.</summary>
    public long? Original { get; private init; }

    /// <summary>Rules out delayed jobs and copies in an encoded batch without decoding it.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> batch) => batch.IndexOf(DueHeader) >= 0 || SentBackMark.MayBeIn(batch);

    /// <summary>The copy of a delayed job has its header, but has been due.</summary>
    public static JobStart Read(in MessageView message, string topic, JobId id)
    {
        if (SentBackMark.FindAddressee(message, topic) is not { } queue)
        {
            return new JobStart { DueUs = ReadDueUs(message) };
        }

        long? original = SentBackMark.FindOriginal(message, id.Partition.Topic, id.Partition.Partition);
        return new JobStart { SentBackTo = queue, Original = original < id.Offset ? original : null };
    }

    /// <summary>Any producer can set the header, so a value that is out of range counts as none.</summary>
    public static long ReadDueUs(in MessageView message)
    {
        long dueUs = 0;
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            if (headers.Name.SequenceEqual(DueHeader))
            {
                dueUs = Utf8Parser.TryParse(headers.Value, out long us, out _) && us < long.MaxValue / 64 ? us : 0;
            }
        }

        return dueUs;
    }

    /// <summary>Reads the parent of a batch of <see cref="BatchKind.Children"/>.</summary>
    public static RunLink ReadParent(MessageBatchReader batch, int clusterVersion = ClusterVersion.Newest)
    {
        batch.MoveNext();
        MessageHeader[] headers = batch.Current.Headers.ToArray();
        MessageHeader name = headers.Last(each => each.Name is ParentHeader or AfterHeader);

        // Older nodes see the lease only in the last header.
        IEnumerable<MessageHeader> seen = ClusterFeature.JobConditions.IsIn(clusterVersion) ? headers : headers[^1..];
        return RunLink.Read(batch, name.FindText()!, waits: name.Name == AfterHeader) with
        {
            Lease = seen.Where(each => each.Name == LeaseHeader)
                .Select(each => ulong.Parse(each.FindText()!, CultureInfo.InvariantCulture)).FirstOrDefault(),
        };
    }

    /// <summary>The queue of the parent that a stored message names, or null. Any producer can set the header.</summary>
    public static string? ReadParentQueue(in MessageView message) => message.Headers.ToArray()
        .Where(each => each.Name is ParentHeader or AfterHeader).Select(each => each.FindText()?.Split('/')[0]).LastOrDefault();

    /// <summary>Adds the headers of this start, and removes those of a client that would change it.</summary>
    public MessageHeader[] AddTo(ReadOnlySpan<MessageHeader> own)
    {
        List<MessageHeader> headers = [.. own];
        headers.RemoveAll(header => header.Name == QueueJob.DueHeader);
        if (DueUs != 0)
        {
            headers.Add(new(QueueJob.DueHeader, DueUs.ToString(CultureInfo.InvariantCulture)));
        }

        if (Parent is { } link)
        {
            headers.RemoveAll(header => header.Name is ParentHeader or AfterHeader or LeaseHeader or DeadLetterHeaders.SentBackTo);
            headers.Add(new(link.Waits ? AfterHeader : ParentHeader, link.Parent));
            if (link.Lease > 0)
            {
                headers.Add(new(LeaseHeader, link.Lease.ToString(CultureInfo.InvariantCulture)));
            }
        }

        return [.. headers];
    }
}
