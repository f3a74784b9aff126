using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Groups;

// The state of one message in all groups of its topic.
internal sealed partial class ConsumerGroups
{
    /// <summary>Whether a queue has cancelled the job of a message.</summary>
    public bool IsCancelled(JobId id) => Read(_ => FindJobs(id).Any(job => job.Status is JobStatus.Cancelling or JobStatus.Cancelled));

    /// <summary>
    /// Whether a queue has yet to end the job of a message. Other groups count only if the topic has no queue, because they may just
    /// watch it. A message without any group waits for the first one.
    /// </summary>
    public bool IsUnfinished(JobId id) => Read(_ =>
    {
        bool Exists(JobId job) => _topics.CountRetained(job.Partition, job.Offset, job.Offset + 1) > 0;

        return FindJobs(id).ToArray() is [_, ..] jobs
            ? jobs.Any(job => job.Status < JobStatus.Done && (job.State is not null || Exists(job.Id)))
            : Exists(id) && _table.ReadersOf(id.Partition.Topic)
                .Select(group => group.FindOffset(id.Partition)?.Offset ?? 0).DefaultIfEmpty().Any(offset => offset <= id.Offset);
    });

    /// <summary>Whether no other group reads a topic.</summary>
    public bool IsOnlyReader(string group, int topic) => Read(_ => _table.ReadersOf(topic).All(each => each.Name == group));

    /// <summary>The state of a message's job in each queue.</summary>
    public (string Queue, JobStatus Status)[] ListStates(JobId id) =>
        Read(_ => FindQueues(id).Select(each => (each.Name, new JobFinder(each, each.Queue!).Find(id).Status)).ToArray());

    private IEnumerable<FoundJob> FindJobs(JobId id) => FindQueues(id).Select(each => new JobFinder(each, each.Queue!).Find(id));

    /// <summary>Either collection can have many thousand groups, so this searches the smaller one.</summary>
    private IEnumerable<ConsumerGroup> FindQueues(JobId id) =>
        from each in _table.ReadersOf(id.Partition.Topic).Count < _table.Queues.Count ? _table.ReadersOf(id.Partition.Topic) : _table.Queues
        where each.Queue is not null && each.FindOffset(id.Partition) is not null
        select each;
}
