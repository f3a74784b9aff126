using System.Buffers.Text;
using System.Text;
using Wiber.Client.Api.Groups;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

/// <summary>A message that a queue must know before it scans that far, because no worker may be scanning.</summary>
/// <param name="Id">Its position.</param>
/// <param name="Delayed">The state of a delayed job, or null.</param>
/// <param name="Addressee">For the copy of a dead job, its queue.</param>
/// <param name="Original">For a copy, the offset of the dead job.</param>
internal readonly record struct JobArrival(JobId Id, JobState? Delayed, string? Addressee = null, long Original = 0)
{
    private static readonly byte[] DueHeader = Encoding.UTF8.GetBytes(QueueJob.DueHeader);

    /// <summary>Rules out any arrival in an encoded batch without decoding it.</summary>
    public static bool MayBeIn(ReadOnlySpan<byte> batch) => batch.IndexOf(DueHeader) >= 0 || SentBackMark.MayBeIn(batch);

    /// <summary>Returns null for an ordinary message. The copy of a delayed job has its header, but has been due.</summary>
    public static JobArrival? Read(in MessageView message, string topic, JobId id, int bytes)
    {
        if (SentBackMark.FindAddressee(message, topic) is { } addressee)
        {
            return SentBackMark.FindOriginal(message, id.Partition.Topic, id.Partition.Partition) is { } original && original < id.Offset
                ? new JobArrival(id, Delayed: null, addressee, original)
                : null;
        }

        return FindDueUs(message) is > 0 and var dueUs
            ? new JobArrival(id, new JobState(0, HashKey(message), ToKibibytes(bytes)) { Phase = JobPhase.Delayed, TimeUs = dueUs })
            : null;
    }

    public static int ToKibibytes(int bytes) => (bytes + 1023) / 1024;

    /// <summary>FNV-1a, but never 0. The hashes are stored, so the function must not change.</summary>
    public static long HashKey(in MessageView message)
    {
        if (!message.Has(MessageFields.Key))
        {
            return 0;
        }

        ulong hash = 0xcbf29ce484222325;
        foreach (byte each in message.Key)
        {
            hash = unchecked((hash ^ each) * 0x100000001b3);
        }

        return hash == 0 ? 1 : unchecked((long)hash);
    }

    /// <summary>The calendar time at which a delayed job is due, or 0.</summary>
    public static long FindDueUs(in MessageView message)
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
}
