using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs;

// The delayed jobs. Those that wait for a run share their list, but have no due time and are omitted here.
internal sealed partial class JobQueries
{
    /// <summary>Bounds a search for one job, which holds the lock of all groups.</summary>
    private const int SearchedRowsMax = 1_000;

    /// <summary>The number of delayed jobs in each queue that has rows in a topic.</summary>
    public (string Queue, long Count)[] CountDelayed(string topic) =>
        Read(() => ListRows(Topics.FindTopic(topic)?.Topic).Select(rows => (rows.Group, rows.CountTimed())).ToArray());

    /// <summary>The delayed jobs of a queue in a topic that are due next.</summary>
    public JobId[] ListDelayed(string queue, string topic, int count) => Read(() => ListRows(Topics.FindTopic(topic)?.Topic)
        .Where(rows => rows.Group == queue).SelectMany(rows => rows.List(JobList.ByDelay, through: JobSpan.HeldUs - 1))
        .Take(count).Select(due => due.Id).ToArray());

    /// <summary>The partitions that can have a delayed job.</summary>
    public TopicPartition[] ListDelayedPartitions() => Read(() => Table.Queues.SelectMany(group => group.Queue!.Rows.Values)
        .Where(rows => rows.CountTimed() > 0).SelectMany(rows => rows.ListPartitions(JobList.Delayed)).Distinct().Order().ToArray());

    /// <summary>A delayed job from a position up to, but not including, an offset; or null.</summary>
    public JobId? FindDelayed(JobId from, long to) => Read(() => ListRows(from.Partition.Topic)
        .SelectMany(rows => rows.List(from, JobList.Delayed).TakeWhile(row => row.Id.Offset < to).Take(SearchedRowsMax))
        .Where(row => !row.State.IsHeld).Select(row => (JobId?)row.Id).FirstOrDefault());

    private IEnumerable<JobRows> ListRows(int? topic) =>
        topic is { } number ? Table.ReadersOf(number).Select(group => group.Queue?.FindRows(number)).OfType<JobRows>() : [];
}
