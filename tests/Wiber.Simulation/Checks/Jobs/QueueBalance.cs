using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Models;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>
/// Checks that published = done + dead + cancelled + expired + unfinished. A queue can start, and begin to count, in the middle of a
/// topic, so the check is that the difference stays constant while the queue reads the same partitions and is not reset.
/// </summary>
internal sealed class QueueBalance(ModelTopics topics)
{
    private readonly Dictionary<TopicPartition, (long End, long Count)> _published = [];
    private TopicPartition[] _partitions = [];
    private (long Uncounted, long Done)? _expected;

    /// <summary>Whether the queue reads the job's partition, and no open transaction precedes the job.</summary>
    public bool IsVisible(JobId id) => _partitions.Contains(id.Partition) && id.Offset < _published[id.Partition].End;

    /// <summary>A copy is not a new job if it replaces its original, or if another group has failed.</summary>
    public void NoteCopy() => _expected = _expected is var (uncounted, done) ? (uncounted + 1, done) : null;

    public void NoteDone() => _expected = _expected is var (uncounted, done) ? (uncounted, done + 1) : null;

    public void Restart() => _expected = null;

    public void Follow(LogIndex index, GroupMetadata? queue, bool isCounted)
    {
        GroupPartitionDescription[] read = [.. queue?.Partitions.Where(each => each.Committed is not null) ?? []];
        bool isSame = read.Select(each => each.Partition).SequenceEqual(_partitions);
        _partitions = [.. read.Select(each => each.Partition)];
        long published = read.Sum(each => CountPublished(each.Partition) + each.Blocked);
        if (!isCounted || queue?.Jobs is not { } jobs || read.Length < queue.Partitions.Count)
        {
            _expected = null;
            return;
        }

        long counted = jobs.Waiting + jobs.Running + jobs.Retrying + jobs.Dead
            + jobs.Totals.Done + jobs.Totals.Cancelled + jobs.Totals.Expired;
        (long, long) actual = (published - counted, jobs.Totals.Done);
        Check.That(
            !isSame || _expected is null || _expected == actual,
            $"the queue's counts do not add up after entry {index}: uncounted and done are {actual}, not {_expected}");
        _expected = actual;
    }

    private long CountPublished(TopicPartition id)
    {
        ModelPartition partition = topics.Find(id.Topic)!.Partitions[id.Partition];
        (long end, long count) = _published.GetValueOrDefault(id);
        for (long stable = partition.StableOffset; end < stable; end++)
        {
            count += partition.IsAborted(end) ? 0 : 1;
        }

        _published[id] = (end, count);
        return count;
    }
}
