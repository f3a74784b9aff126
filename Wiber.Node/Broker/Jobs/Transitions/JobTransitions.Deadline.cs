using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Text;

namespace Wiber.Node.Broker.Jobs.Transitions;

// The deadline to start. It counts from the later of a job's message and its time, which is when it last became able to run.
internal sealed partial class JobTransitions
{
    /// <summary>Whether the next job of a key inherits the time of the one that ends: only the missing worker has held it back.</summary>
    private bool _isEndingOverdue;

    private long DeadlineMs => Queue.Policy?.StartWithinMs ?? 0;

    public void Enforce(EnforceDeadline command)
    {
        if (DeadlineMs == 0 || Step.Topics.FindTopic(Queue.Policy!.Topic) is not { Topic: var topic, PartitionCount: var partitions })
        {
            return;
        }

        var clock = new WaitClock(Edit.OpenRows(topic), DeadlineMs);
        if (command.WaitedMs is { } waitedMs && !Edit.Group.IsPaused)
        {
            Dictionary<int, long> stable = Enumerable.Range(0, partitions).Select(number => new TopicPartition(topic, number))
                .Where(Step.Topics.HasOpenTransaction)
                .ToDictionary(each => each.Partition, each => Step.Topics.FindBounds(each)!.Value.EndOffset);
            clock.Tick(waitedMs, new WaitTick(Step.TimestampUs, Step.At, stable));
        }

        if (command.Scan is { } scan)
        {
            TryAdd(scan);
        }

        long cutoffUs = clock.Cutoff?.TimeUs ?? -1;
        string? error = null;
        foreach (JobId id in Edit.Group.IsPaused ? [] : command.Overdue)
        {
            // A follow-up whose run has continued must wait again, and so is not overdue.
            if (Queue.FindSpan(id) is { } job && job.State.CanRunSince(cutoffUs) && !TryDefer(job) && !job.State.HasFailedForGood)
            {
                error ??= DescribeMiss(clock);
                JobNote note = job.State.Details;
                Annotate(job, note with
                {
                    Error = JobNote.Shorten($"{error}\n{note.LastError}".TrimEnd()),
                    Crashes = 0,
                    FailedUs = Step.TimestampUs,
                    IsFinal = true,
                    MustRun = false,
                });
            }
        }

        _isEndingOverdue = true;
        foreach ((JobId id, JobId? letter) in command.Dead)
        {
            if (Queue.FindSpan(id) is { State.HasFailedForGood: true } job && job.State.CanRunSince(Step.TimestampUs))
            {
                End(job, FindRemoval(id) ?? JobPhase.Dead, letter);
            }
        }
    }

    /// <summary>A worker that joins while a backlog of overdue jobs is ended was not connected when they missed the deadline.</summary>
    private string DescribeMiss(WaitClock clock)
    {
        string error = $"missed its deadline: no worker started the job within {Quantity.Time(DeadlineMs)}";
        if (!Step.Table.Supports(ClusterFeature.DeadlineReasons))
        {
            return error;
        }

        LogIndex start = clock.IntervalStart;
        bool hadWorker = Edit.Group.Members.Values.Any(member => member.JoinedAt < start);
        return error + (hadWorker ? ", although one was connected" : ", because none was connected");
    }

    /// <summary>The jobs that a reset runs again have old messages.</summary>
    private void RestartDeadlines(TopicPartition partition) => new WaitClock(RowsOf(partition), DeadlineMs).Restart();
}
