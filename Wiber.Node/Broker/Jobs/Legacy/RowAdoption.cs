using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs.Rows;
using Wiber.Node.Broker.Jobs.Transitions;
using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Legacy;

/// <summary>Gives rows to the jobs of a queue from before cluster version 8.</summary>
internal sealed class RowAdoption(JobTransitions jobs)
{
    private JobQueue Queue => jobs.Queue;

    /// <summary>Gives rows to the jobs that an older cluster version kept in memory.</summary>
    public void Adopt(IReadOnlyList<JobSpan> records, IReadOnlyDictionary<TopicPartition, long> horizons)
    {
        foreach ((TopicPartition partition, long horizon) in horizons.OrderBy(each => each.Key))
        {
            jobs.SetHorizon(partition, horizon);
        }

        foreach ((JobId id, JobState state) in records)
        {
            JobState row = state.Phase switch
            {
                JobPhase.Dead or JobPhase.SentBack => state with { Note = state.Details with { End = 0 } },
                JobPhase.Cancelled when state.Details.Link is not null => state with { Note = state.Details with { End = 0 } },
                JobPhase.CancelledAhead => state with { Phase = JobPhase.Cancelled },
                _ => state,
            };
            jobs.Adopt(id, row);
        }

        // From the end of each key's line, so that no job is the first of its key for a moment.
        foreach (Job job in Queue.All.OrderByDescending(job => job.State.Sequence).ToArray())
        {
            if (job.PreviousOfKey is not null || job.State.Phase is JobPhase.Retrying or JobPhase.Postponed)
            {
                JobState state = job.PreviousOfKey is null ? job.State : job.State with { Phase = JobPhase.Blocked };
                jobs.Edit.RemoveJob(job);
                jobs.Adopt(job.Id, state);
            }
        }

        // Only a horizon past the start can hide a dead job.
        foreach (int topic in horizons.Where(each => each.Value > 0).Select(each => each.Key.Topic).Distinct().Order())
        {
            NoteOldLetters(Queue.Rows[topic]);
        }

        EndSearchIfComplete();
    }

    public void Restore(RestoreDeadJobs command)
    {
        long scope = JobRows.ScopeOf(command.Letters.Partition);
        if (Queue.FindRows(command.Topic) is not { } rows || rows[JobMark.OldLetters, scope] == 0)
        {
            return;
        }

        foreach (ForgottenJob job in command.Jobs.Where(
            job => job.Id.Offset < Queue.FindHorizon(job.Id.Partition) && Queue.FindSpan(job.Id) is null))
        {
            var note = new JobNote { Error = job.Error, Link = command.Letters with { Offset = job.LetterOffset } };
            var state = new JobState { Phase = JobPhase.Dead, Attempts = job.Attempts, TimeUs = job.TimeUs, Note = note };
            jobs.Adopt(job.Id, state);
            jobs.Edit.SetDeadCount(Math.Max(0, Queue.DeadCount - 1));
        }

        if (command.Jobs.Count == 0)
        {
            rows[JobMark.UnclearLetters, scope] = command.UnclearCount;
            rows[JobMark.OldLetters, scope] = command.UnclearCount == 0 ? 0 : rows[JobMark.OldLetters, scope];
            EndSearchIfComplete();
        }
    }

    /// <summary>Notes the partitions that can have letters of forgotten jobs: the default ones, and those with a known letter.</summary>
    private void NoteOldLetters(JobRows rows)
    {
        string? topic = jobs.Step.Topics.FindName(rows.Topic);
        IEnumerable<TopicPartition> defaults =
            from name in (string[])[topic + DeadLetter.TopicSuffix, $"{topic}.fallback{DeadLetter.TopicSuffix}"]
            let letters = jobs.Step.Topics.FindTopic(name)
            from partition in Enumerable.Range(0, letters?.PartitionCount ?? 0)
            select new TopicPartition(letters!.Value.Topic, partition);
        foreach (TopicPartition partition in defaults.Union(rows.ListScopes(JobList.ByLetter).Select(JobRows.PartitionOf)))
        {
            rows[JobMark.OldLetters, JobRows.ScopeOf(partition)] = jobs.Step.Topics.FindBounds(partition)?.EndOffset ?? 0;
        }
    }

    /// <summary>After the search, the forgotten jobs have a row, have no letter, or are among the unclear letters.</summary>
    private void EndSearchIfComplete()
    {
        if (Queue.DeadCount > 0 && Queue.ListOldLetters().All(letters => letters.UnclearCount > 0))
        {
            jobs.Edit.SetDeadCount(0);
        }
    }
}
