using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.Queues;

/// <summary>
/// Decides what a queue's member may lease. The state machine follows it, and the leader asks it before proposing, so that an
/// idle worker writes nothing to the log.
/// </summary>
/// <param name="queue">The queue's jobs.</param>
/// <param name="member">The member.</param>
/// <param name="topics">The topics.</param>
/// <param name="nowUs">The time of the entry, or of the leader's clock.</param>
internal readonly struct QueueMember(JobQueue queue, GroupMember member, ITopicPartitions topics, long nowUs)
{
    /// <summary>A member with a younger lease than this takes no new jobs while suspects wait.</summary>
    private const long DrainUsMin = 10_000_000;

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
    /// A suspect needs a member that holds nothing, so members drain while one waits. A member that is busy with a long job does
    /// not, or that job would idle its other slots. "Long" grows with the suspect's wait, so that a busy queue cannot starve the
    /// suspect.
    /// </summary>
    public LeaseMode FindMode(List<AvailableJobs> available, bool isolatesSuspects)
    {
        JobState? oldest = queue.FindHeld(member.Name)?.First!.Value.State;
        if (oldest?.Phase is JobPhase.Alone or JobPhase.Started)
        {
            return LeaseMode.Nothing;
        }

        if (!isolatesSuspects || available.Min(topic => topic.Suspects.Min?.State.TimeUs) is not { } crashUs)
        {
            return LeaseMode.Jobs;
        }

        return oldest is not { } held ? LeaseMode.Suspect
            : nowUs - held.TimeUs < Math.Max(DrainUsMin, (nowUs - crashUs) / 2) ? LeaseMode.Nothing
            : LeaseMode.Jobs;
    }

    /// <summary>The next job of a topic for a lease in <see cref="LeaseMode.Jobs"/>, or null.</summary>
    public Job? FindNext(AvailableJobs available, bool isolatesSuspects, bool prefersRetry)
    {
        Job? retry = available.Retrying.Min is { } first && first.State.TimeUs <= nowUs ? first : null;
        Job? other = (isolatesSuspects ? null : available.Suspects.Min) ?? available.Ready.Min;
        return prefersRetry ? retry ?? other : other ?? retry;
    }
}

/// <summary>What a member may lease.</summary>
internal enum LeaseMode
{
    Nothing,

    /// <summary>One suspect, alone.</summary>
    Suspect,

    Jobs,
}
