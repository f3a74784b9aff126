using System.Text;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;

namespace Wiber.Node.Broker.Retention;

/// <summary>
/// Counts the retention of a done job from its end. Such a job usually has no row, so only its record has that time. A job that ends
/// before the partition's front gets a row, which keeps its message.
/// </summary>
internal sealed class JobExpiry(
    TopicTable topics, JobQueries jobs, KeyExpiry keys, Func<long, Timestamp> findExpired, Func<string, int, byte[], long?> findLatestOffset)
{
    /// <summary>Each job costs a lookup in the key index. The next plan continues with the rest.</summary>
    private const int JobsPerPlanMax = 200_000;

    /// <summary>Lowers the end of a trim to the first job that ended within the retention age. Other limits still apply.</summary>
    public long FindRetained(PartitionState partition, TopicConfig config, IEnumerable<string> queues, long to)
    {
        long from = Math.Max(partition.Front, partition.FindRetained(config with { RetentionMs = 0 }, findExpired));
        if (from >= to || config.RetentionMs == 0 || topics.Find(partition.TopicName + JobOutput.TopicSuffix)?.Partitions[0] is not { } records)
        {
            return to;
        }

        long firstRecent = keys.FindRetained(records, records.Bounds.FirstOffset, config.RetentionMs, findExpired(config.RetentionMs).Us);
        if (records.CountRetained(firstRecent, records.EndOffset) == 0)
        {
            return to;
        }

        to = Math.Min(to, from + JobsPerPlanMax);
        while (from < to && !queues.Any(queue => EndedRecently(queue, from)))
        {
            from++;
        }

        return from;

        bool EndedRecently(string queue, long offset)
        {
            byte[] key = Encoding.UTF8.GetBytes(JobOutput.KeyOf(queue, partition.Topic, partition.Partition, offset));
            var job = new JobId(new TopicPartition(partition.Topic, partition.Partition), offset);
            return findLatestOffset(records.TopicName, 0, key) >= firstRecent
                && jobs.TryFindJobs(queue, finder => finder.Find(job) is { Status: JobStatus.Done, State: null }, out bool isDone)
                && isDone;
        }
    }
}
