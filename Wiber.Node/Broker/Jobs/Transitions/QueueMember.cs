using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Jobs.Transitions;

/// <summary>
/// Decides what a queue's member may lease. The state machine follows it, and the leader asks it before proposing, so that an
/// idle worker writes nothing to the log.
/// </summary>
/// <param name="table">The groups.</param>
/// <param name="queue">The queue's jobs.</param>
/// <param name="member">The member.</param>
/// <param name="topics">The topics.</param>
/// <param name="now">The time of the entry, or of the leader's clock.</param>
internal readonly struct QueueMember(GroupTable table, JobQueue queue, GroupMember member, ITopicPartitions topics, Timestamp now)
{
    /// <summary>A member with a younger lease than this takes no new jobs while suspects wait.</summary>
    private const long DrainUsMin = 10_000_000;

    /// <summary>After this wait all members drain, because the least busy one may be stuck or read another topic.</summary>
    private const long DrainAllUs = 300_000_000;

    /// <summary>The available jobs of each subscribed topic that has any.</summary>
    public List<AvailableJobs> FindAvailable()
    {
        var found = new List<AvailableJobs>();
        foreach (string name in member.Topics)
        {
            if (topics.FindTopic(name) is { } topic && queue.FindAvailable(topic.Topic) is { } available)
            {
                found.Add(available);
            }
        }

        return found;
    }

    /// <summary>The rows of each subscribed topic that has a job which waits for a time or a worker.</summary>
    public List<JobRows> FindRows()
    {
        var found = new List<JobRows>();
        foreach (string name in queue.CountRows(JobList.ByDueTime) > 0 ? member.Topics : [])
        {
            if (topics.FindTopic(name) is { } topic && queue.FindRows(topic.Topic) is { } rows)
            {
                found.Add(rows);
            }
        }

        return found;
    }

    /// <summary>The jobs of the member's last lease if it has not received that lease; otherwise none.</summary>
    public List<Job> FindUnreceived(LogIndex after)
    {
        var jobs = new List<Job>();
        LinkedListNode<Job>? node = queue.FindHeld(member.Name)?.Last;
        LogIndex last = node?.Value.State.Lease ?? LogIndex.Zero;
        for (; last > after && node?.Value.State.Lease == last; node = node.Previous)
        {
            jobs.Add(node.Value);
        }

        return jobs;
    }

    /// <summary>
    /// A suspect needs a member that holds nothing, so a member drains while one waits. A member that is busy with a long job does
    /// not, or that job would idle its other slots. "Long" grows with the suspect's wait, so that a busy queue cannot starve the
    /// suspect.
    /// </summary>
    public LeaseMode FindMode(List<AvailableJobs> available, bool isolatesSuspects)
    {
        LinkedList<Job>? held = queue.FindHeld(member.Name);
        JobState? oldest = held?.First!.Value.State;
        if (queue.FreeSlots == 0 || oldest is { IsSuspect: true, Phase: JobPhase.Alone or JobPhase.Started })
        {
            return LeaseMode.Nothing;
        }

        if (!isolatesSuspects)
        {
            return LeaseMode.Jobs;
        }

        if (available.Min(topic => topic.Suspects.Min?.State.TimeUs) is { } crashUs)
        {
            if (oldest is not { } job)
            {
                return LeaseMode.Suspect;
            }

            if (now.Us - job.TimeUs < Math.Max(DrainUsMin, (now.Us - crashUs) / 2) && MustDrain(now.Us - crashUs))
            {
                return LeaseMode.Nothing;
            }
        }

        return available.Exists(topic => topic.Isolated.Count > 0)
            && held?.Any(job => job.State.Phase is JobPhase.Alone or JobPhase.Started) != true
                ? LeaseMode.Isolated
                : LeaseMode.Jobs;
    }

    /// <summary>The next job of a topic for a lease in <see cref="LeaseMode.Jobs"/>, or null.</summary>
    public Job? FindNext(AvailableJobs available, bool isolatesSuspects, bool prefersRetry)
    {
        Job? retry = available.Retrying.Min is { } first && first.State.Time <= now ? first : null;
        Job? other = (isolatesSuspects ? null : available.Suspects.Min ?? available.Isolated.Min) ?? available.Ready.Min;
        return prefersRetry ? retry ?? other : other ?? retry;
    }

    private bool MustDrain(long waitedUs) =>
        !table.Supports(ClusterFeature.JobControl) || waitedUs >= DrainAllUs || queue.LeastBusyHolder == member.Name;
}

/// <summary>What a member may lease.</summary>
internal enum LeaseMode
{
    Nothing,

    /// <summary>One suspect, alone.</summary>
    Suspect,

    /// <summary>One of <see cref="AvailableJobs.Isolated"/>.</summary>
    Isolated,

    Jobs,
}
