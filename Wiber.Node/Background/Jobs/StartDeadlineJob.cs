using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// On the leader, reports the time that counts toward each queue's deadline to start, and dead-letters the jobs that miss it. A round
/// takes one step for each queue, so that a backlog delays neither the other queues nor the ticks.
/// </summary>
/// <param name="broker">The leader's state.</param>
/// <param name="ledTerm">Returns the term that this node leads, or null.</param>
/// <param name="isAtReserve">
/// Returns whether the disk is too full for dead letters. No time counts then. Overdue jobs still end, because they block the workers.
/// </param>
/// <param name="elapsed">Reads the monotonic clock.</param>
/// <param name="timestamp">Reads the timestamp that an entry would get.</param>
internal sealed class StartDeadlineJob(
    MessageBroker broker, Func<Term?> ledTerm, Func<bool> isAtReserve, Func<ElapsedTime> elapsed, Func<Timestamp> timestamp)
    : IBackgroundTask
{
    private Dictionary<string, DeadlineTimer> _timers = [];
    private Term? _term;

    public string Name => "start_deadlines";

    public int IntervalMs => _timers.Values.Any(timer => timer.IsEndingJobs) ? 0 : DeadlineTimer.RoundMs;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Term? term = ledTerm();
        var nextRound = new Timestamp(timestamp().Us + (DeadlineTimer.RoundMs * 1_000));
        WaitingQueue[] queues = term is null ? [] : broker.Jobs.TakeWaitingForDeadline(nextRound);
        if (term != _term || isAtReserve())
        {
            _timers.Clear();
        }

        _term = term;
        _timers = queues.ToDictionary(queue => queue.Name, queue => _timers.GetValueOrDefault(queue.Name) ?? new DeadlineTimer());
        foreach (ProposalBatch batch in Tick(isAtReserve() ? [] : queues).Concat(queues.SelectMany(Enforce)))
        {
            yield return batch;
            if (!batch.IsApplied)
            {
                // The time of a tick in doubt is lost, and never counted twice.
                _timers.Clear();
                yield break;
            }
        }
    }

    private IEnumerable<ProposalBatch> Tick(WaitingQueue[] queues)
    {
        WaitingQueue[] due = Array.FindAll(queues, queue => _timers[queue.Name].Advance(elapsed().Ms, queue));
        if (due.Length > 0)
        {
            yield return ProposalBatch.Of(due.Select(queue => new EnforceDeadline(queue.Name) { WaitedMs = _timers[queue.Name].WaitedMs }));
            Array.ForEach(due, queue => _timers[queue.Name].NoteTick(elapsed().Ms));
        }
    }

    /// <summary>Ends some overdue jobs, or scans the messages that will be the next ones.</summary>
    private IEnumerable<ProposalBatch> Enforce(WaitingQueue queue)
    {
        OverdueJobs? overdue = broker.FindOverdue(queue.Name, EnforceDeadline.JobsMax);
        _timers[queue.Name].IsEndingJobs = overdue is not null;
        if (overdue is null)
        {
            return [];
        }

        if (overdue.Unscanned is not { } backlog)
        {
            return Bury(queue, overdue.Jobs);
        }

        JobScan? scan = broker.ScanJobs(queue.Name, backlog, Math.Min(overdue.Capacity, QueueLimits.JobsPerScan));
        _timers[queue.Name].IsEndingJobs = scan is not null;
        return scan is null ? [] : [ProposalBatch.Of(new EnforceDeadline(queue.Name) { Scan = scan })];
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
            open.Rejection = open.Topic is null || isAtReserve() ? "it does not exist, or the disk is full" : null;
        }

        return null;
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
}
