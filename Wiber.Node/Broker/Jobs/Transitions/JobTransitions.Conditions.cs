using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Transitions;

// Whether a job may run. It is asked when the job is stored, when it joins the line of its key, and before each lease.
internal sealed partial class JobTransitions
{
    public override bool TryDefer(Job job) => TryDefer(new JobSpan(job.Id, job.State));

    private bool TryDefer(JobSpan job)
    {
        if (FindWait(job.Id, job.State) is not { } waiting)
        {
            return false;
        }

        Move(job, waiting);
        return true;
    }

    /// <summary>The state in which a job must wait, or null if it may run.</summary>
    /// <param name="id">The job.</param>
    /// <param name="state">Its state so far.</param>
    /// <param name="start">The conditions of its message, if the queue is reading that.</param>
    private JobState? FindWait(JobId id, in JobState state, in JobStart start = default) =>
        start.DueUs > 0 ? state with { Phase = JobPhase.Delayed, TimeUs = start.DueUs }
        : start.Parent is { Waits: true } || MustWaitAgain(id) ? state with { Phase = JobPhase.Held, TimeUs = 0 }
        : null;

    /// <summary>Puts a job at the end of its key's line, unless it must wait.</summary>
    private JobState Admit(JobId id, JobState state, in JobStart start = default)
    {
        if (FindWait(id, state, start) is { } waiting)
        {
            return waiting;
        }

        bool isBlocked = state.Key != 0 && Queue.HasUnfinished(id.Partition.Topic, state.Key);
        long sequence = ((long)Step.At.Value << SequenceBits) + _sequenceCount++;
        return state with { Phase = isBlocked ? JobPhase.Blocked : JobPhase.Waiting, Sequence = sequence };
    }

    private bool MustWaitAgain(JobId id) =>
        Step.Table.Runs.Count > 0 && Step.Table.Supports(ClusterFeature.JobConditions)
        && Queue.FindRows(id.Partition.Topic) is { } rows && Step.Table.Runs.MustWait(rows.Owner, id);
}
