using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Checks that published = done + dead + cancelled + expired + unfinished. A queue can start, and begin to count, in the middle of a
/// topic, so the check is that the difference stays constant while the queue reads the same partitions.
/// </summary>
internal sealed class QueueBalance(ModelTopics topics)
{
    private readonly Dictionary<TopicPartition, (long End, long Count)> _published = [];
    private readonly HashSet<JobId> _dead = [];
    private readonly HashSet<JobId> _sentBack = [];
    private TopicPartition[] _partitions = [];
    private (long Uncounted, long Done, long Dead)? _expected;

    /// <summary>Whether the queue reads the job's partition, and no open transaction precedes the job.</summary>
    public bool IsVisible(JobId id) => _partitions.Contains(id.Partition) && id.Offset < _published[id.Partition].End;

    public void Discard(IEnumerable<JobId> cancelled)
    {
        int count = cancelled.Where(id => _partitions.Contains(id.Partition)).Count(_dead.Remove);
        _expected = _expected is { } before ? before with { Dead = before.Dead - count } : null;
    }

    /// <summary>The command affects only a job that is still dead.</summary>
    public void SendBack(IEnumerable<SentBackJob> jobs)
    {
        foreach (SentBackJob job in jobs.Where(each => _partitions.Contains(each.Original.Partition) && _dead.Contains(each.Original)))
        {
            NoteCopy(job.Original);
        }
    }

    /// <summary>A copy is not a new job: it replaces its dead original once. The original is null if another group has failed.</summary>
    public void NoteCopy(JobId? original)
    {
        if (original is { } id)
        {
            if (_sentBack.Contains(id))
            {
                return;
            }

            if (_dead.Remove(id))
            {
                _sentBack.Add(id);
            }
        }

        if (_expected is var (uncounted, done, dead) && (original is null || dead > 0))
        {
            _expected = (uncounted + 1, done, original is null ? dead : dead - 1);
        }
    }

    public void Note(JobId id, JobResultKind result)
    {
        if (result == JobResultKind.DeadLettered)
        {
            _dead.Add(id);
        }

        if (_expected is var (uncounted, done, dead))
        {
            _expected = (
                uncounted, done + (result == JobResultKind.Acknowledged ? 1 : 0), dead + (result == JobResultKind.DeadLettered ? 1 : 0));
        }
    }

    public void Follow(LogIndex index, GroupDescription? queue, bool isCounted)
    {
        GroupPartitionDescription[] read = [.. queue?.Partitions.Where(each => each.Committed is not null) ?? []];
        bool isSame = read.Select(each => each.Partition).SequenceEqual(_partitions);
        _partitions = [.. read.Select(each => each.Partition)];
        long finished = read.Sum(each => CountPublished(each.Partition) - (each.Lag - each.Blocked));
        if (!isCounted || queue?.Jobs is not { } jobs || read.Length < queue.Partitions.Count)
        {
            _expected = null;
            return;
        }

        (long, long, long) actual =
            (finished - jobs.Totals.Done - jobs.Dead - jobs.Totals.Cancelled - jobs.Totals.Expired, jobs.Totals.Done, jobs.Dead);
        Check.That(
            !isSame || _expected is null || _expected == actual,
            $"the queue's counts do not add up after entry {index}: uncounted, done and dead are {actual}, not {_expected}");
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
