using Wiber.Client.Api;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// On the leader, measures how long the jobs of queues with a deadline to start wait, and dead-letters those that miss it. Only time
/// that this leader has seen pass counts, so no outage and no clock step kills a job.
/// </summary>
/// <param name="broker">The leader's state.</param>
/// <param name="ledTerm">Returns the term that this node leads, or null if it does not lead or cannot store dead letters.</param>
/// <param name="elapsed">Reads the monotonic clock.</param>
/// <param name="timestamp">Reads the timestamp that an entry would get.</param>
internal sealed class StartDeadlineJob(
    MessageBroker broker, Func<Term?> ledTerm, Func<ElapsedTime> elapsed, Func<Timestamp> timestamp) : IBackgroundTask
{
    private const int RoundMs = 1_000;

    /// <summary>After a longer time between two rounds, the node may have been suspended.</summary>
    private const long GapMsMax = 3 * RoundMs;

    /// <summary>Leaves the round to the other queues in time.</summary>
    private const int StepsPerQueueMax = 10;

    private Dictionary<string, Wait> _waits = [];
    private Term? _term;

    public string Name => "start_deadlines";

    public int IntervalMs => _waits.Values.Any(wait => wait.HasMore) ? 0 : RoundMs;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Term? term = ledTerm();
        WaitingQueue[] queues = term is null ? [] : broker.Jobs.ListWaitingForDeadline(timestamp());
        _waits = queues.ToDictionary(queue => queue.Name, queue => (term == _term ? _waits.GetValueOrDefault(queue.Name) : null) ?? new());
        _term = term;
        WaitingQueue[] due = Array.FindAll(queues, queue => _waits[queue.Name].Advance(elapsed().Ms, queue));
        if (due.Length > 0)
        {
            var ticks = ProposalBatch.Of(due.Select(queue => new EnforceDeadline(queue.Name) { WaitedMs = _waits[queue.Name].CountedMs }));
            yield return ticks;

            // The time of a tick in doubt is lost, and never counted twice.
            foreach (WaitingQueue queue in due)
            {
                _waits[queue.Name] = new Wait { SeenMs = elapsed().Ms, HasMore = ticks.IsApplied };
            }
        }

        foreach (ProposalBatch batch in queues.Where(queue => _waits[queue.Name].HasMore).SelectMany(Enforce))
        {
            yield return batch;
            if (!batch.IsApplied)
            {
                _waits.Clear();
                yield break;
            }
        }
    }

    /// <summary>Runs the steps up to the next letter to publish. No client is involved, so no right or quota applies.</summary>
    private QueueStep.Publish? FindLetter(IEnumerator<QueueStep> steps)
    {
        while (steps.MoveNext())
        {
            if (steps.Current is not QueueStep.OpenTopic open)
            {
                return (QueueStep.Publish)steps.Current;
            }

            open.Topic = broker.FindTopic(open.Name);
            open.Rejection = open.Topic is null ? "it does not exist" : null;
        }

        return null;
    }

    private IEnumerable<ProposalBatch> Enforce(WaitingQueue queue)
    {
        _waits[queue.Name].HasMore = false;
        if (broker.Jobs.FindDeadlineCutoff(queue.Name) is not { } cutoff || broker.FindTopic(queue.Topic) is not { } topic)
        {
            yield break;
        }

        long[] ends =
        [
            .. topic.Partitions.Select(each => Math.Min(
                broker.FindOffsetAfter(topic.Name, each.Partition, cutoff.Index),
                cutoff.StableOffsets.GetValueOrDefault(each.Partition, long.MaxValue))),
        ];
        for (int left = StepsPerQueueMax; left > 0; left--)
        {
            IEnumerable<ProposalBatch>? step = broker.Jobs.ListOverdue(queue.Name, ends) is [_, ..] overdue ? Bury(queue, overdue)
                : broker.Jobs.FindBacklog(queue.Name) is ({ } backlog, > 0 and var capacity)
                    && backlog.ScanOffsets.Zip(ends).Any(each => each.First < each.Second)
                    && broker.ScanJobs(queue.Name, backlog, Math.Min(capacity, QueueLimits.JobsPerScan)) is { } scan
                        ? [ProposalBatch.Of(new EnforceDeadline(queue.Name) { Scan = scan })]
                : null;
            if (step is null)
            {
                yield break;
            }

            foreach (ProposalBatch batch in step)
            {
                yield return batch;
            }
        }

        _waits[queue.Name].HasMore = true;
    }

    /// <summary>A letter is deduplicated by its id, if a worker or the next leader stores it too.</summary>
    private IEnumerable<ProposalBatch> Bury(WaitingQueue queue, JobId[] overdue)
    {
        yield return ProposalBatch.Of(new EnforceDeadline(queue.Name) { Overdue = overdue });
        broker.Jobs.TryFindJobs(queue.Name, jobs => Array.ConvertAll(overdue, jobs.Find), out FoundJob[]? found);
        DeadLetterWrite[] writes =
        [
            .. (found ?? []).Where(job => job.State is { HasFailedForGood: true, Holder: null })
                .Select(job => new DeadLetterWrite(broker, Describe(queue, job), queue.Topic + DeadLetter.TopicSuffix)),
        ];
        IEnumerator<QueueStep>[] open = [.. writes.Select(write => write.Run().GetEnumerator())];
        while (open.Select(steps => (Steps: steps, Letter: FindLetter(steps))).Where(each => each.Letter is not null).ToArray()
            is [_, ..] letters)
        {
            var batch = new ProposalBatch([.. letters.Select(each => Proposal.Of(EntryKind.Messages, each.Letter!.Batch.Body.Span))]);
            yield return batch;
            foreach ((QueueStep.Publish letter, ProposalResult result) in letters.Select(each => each.Letter!).Zip(batch.Results))
            {
                letter.Outcome = result.Outcome!.IsStored ? result.Outcome : null;
                letter.Rejection = letter.Outcome is null ? $"{result.Outcome.Status}" : null;
            }

            open = [.. letters.Select(each => each.Steps)];
        }

        // A dead job keeps its message, so it can be retried even if its letter was rejected.
        yield return ProposalBatch.Of(new EnforceDeadline(queue.Name)
        {
            Dead = [.. writes.Select(write => (write.Failed.Job, write.Outcome.FindId(broker)))],
        });
    }

    private static FailedMessage Describe(WaitingQueue queue, FoundJob job) =>
        FailedMessage.Of(queue.Name, queue.Topic, job.Id, job.State!.Value.Details.Error, job.State.Value.Attempts);

    /// <summary>The time that a queue's jobs have waited since its last tick.</summary>
    private sealed class Wait
    {
        /// <summary>When the queue was last seen to have waiting jobs, or null.</summary>
        public long? SeenMs { get; set; }

        public long CountedMs { get; private set; }

        /// <summary>Whether jobs may be overdue.</summary>
        public bool HasMore { get; set; }

        /// <summary>Returns whether a tick is due. The first one has no time, and marks the jobs that are there.</summary>
        public bool Advance(long nowMs, WaitingQueue queue)
        {
            (long? passedMs, SeenMs) = (nowMs - SeenMs, nowMs);
            CountedMs += passedMs <= GapMsMax && !queue.IsAtLimit ? passedMs.Value : 0;
            return passedMs is null || CountedMs >= Math.Max(queue.TickMs, RoundMs / 2);
        }
    }
}
