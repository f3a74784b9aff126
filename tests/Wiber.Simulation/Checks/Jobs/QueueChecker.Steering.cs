using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Models;

// Cancellations, retries, resets and the leader's upkeep.
internal sealed partial class QueueModel
{
    /// <summary>The metadata of the offsets of a reset that is meant to skip jobs, so that the model need not trust the log.</summary>
    public const string SkipMark = "skip";

    /// <summary>The jobs that were cancelled when they were dead, while they have their letters.</summary>
    private readonly List<ModelJob> _cancelledDead = [];

    /// <summary>The latest timestamp that an upkeep has declared older than the retention.</summary>
    private long _expiredUs;

    /// <summary>The latest due time of a delayed job that the leader has woken.</summary>
    public long LatestWokenDueUs { get; private set; }

    public int RevivedCount { get; private set; }

    /// <summary>The letters that retention may remove, because their jobs were cancelled long enough ago.</summary>
    public JobId[] ListExpiredLetters()
    {
        _cancelledDead.RemoveAll(job => job is not { End: JobEnd.Cancelled, Letter: { } letter } || IsRemoved(letter));
        return [.. _cancelledDead.Where(job => job.CancelledUs <= _expiredUs && Owns(job)).Select(job => job.Letter!.Value).Distinct()];
    }

    private GroupStatus Steer(LogIndex index, SteerJobs command)
    {
        foreach (ModelJob job in FindJobs(command.Cancelled))
        {
            job.WasSelected = true;
            _cancelledDead.AddRange(job.End == JobEnd.Dead ? [job] : []);
            if (job is { End: JobEnd.Dead } or { End: null, Holder: null })
            {
                Finish(index, job, JobEnd.Cancelled);
                job.CancelledUs = _nowUs;
            }
            else if (job.End is null)
            {
                job.Cancel();
            }
        }

        foreach (ModelJob job in FindJobs(command.Retried).Where(job => job.DelayedUntilUs != ModelJob.HeldUs))
        {
            bool isRevived = job.End == JobEnd.Dead && !IsRemoved(job.Id) && Owns(job);
            RevivedCount += isRevived ? 1 : 0;
            if (isRevived)
            {
                RunAgain(index, job);
            }

            job.IsRequeued |= isRevived || job is { End: null, DelayedUntilUs: not null } && IsScanned(job.Id);
            (job.DueUs, job.DelayedUntilUs) = (0, null);
        }

        FollowCopies(index, command.SentBack);
        return GroupStatus.Steered;
    }

    /// <summary>One entry wakes only some of the jobs that are due.</summary>
    private GroupStatus Maintain(MaintainQueue command)
    {
        _expiredUs = Math.Max(_expiredUs, command.ExpiredUs);
        foreach (ModelJob job in _jobs.Where(job => job.DelayedUntilUs <= command.CalendarUs && Find(job.Id).Status == JobStatus.Waiting))
        {
            LatestWokenDueUs = Math.Max(LatestWokenDueUs, job.DelayedUntilUs!.Value);
            (job.DelayedUntilUs, job.IsRequeued) = (null, IsScanned(job.Id));
            job.WokeUnderDeadline = _policy is { StartWithinMs: > 0 };
        }

        return GroupStatus.Steered;
    }

    /// <summary>One entry may do only a part of a reset. A job that it drops without the right to do so is found as lost.</summary>
    private GroupStatus Reset(LogIndex index, ResetOffsets command)
    {
        if (_members.Count > 0 || command.Offsets.Any(each => topics.Find(each.Partition.Topic) is null))
        {
            return _members.Count > 0 ? GroupStatus.GroupActive : GroupStatus.UnknownPartition;
        }

        _balance.Restart();
        RestartDeadlines();
        foreach (PartitionOffset reset in command.Offsets)
        {
            // The queue can have gained the partition since its last entry.
            long before = _offsets.GetValueOrDefault(reset.Partition).NextToScan;
            long after = Groups.FindOffsets(Name)![reset.Partition].NextToScan;
            bool skips = reset.Metadata == SkipMark || (_policy is null && reset.Offset > before);
            Check.That(
                after >= Math.Min(before, reset.Offset),
                $"entry {index} rewinds {reset.Partition} to {after}, not to {reset.Offset}");
            foreach (ModelJob job in _all.Values.Where(job => job.Id.Partition == reset.Partition && job.DelayedUntilUs is null))
            {
                if (skips && job.End is null && job.Id.Offset < reset.Offset && Find(job.Id).Status == JobStatus.Cancelled)
                {
                    Finish(index, job, JobEnd.Skipped);
                }
                else if (job.Id.Offset >= after && job.Id.Offset < before
                    && job.End is not (JobEnd.Cancelled or JobEnd.SentBack)
                    && !IsRemoved(job.Id))
                {
                    RunAgain(index, job);
                }
            }
        }

        return GroupStatus.Reset;
    }

    private bool Owns(ModelJob job) => _policy is not null && _policy.Topic == topics.Find(job.Id.Partition.Topic)?.Name;

    /// <summary>In a declared queue, the same entry removes the letter of a dead job.</summary>
    private void RunAgain(LogIndex index, ModelJob job)
    {
        if (job is { End: JobEnd.Dead, Letter: { } letter } && !IsRemoved(letter) && Owns(job))
        {
            PartitionOf(letter).Delete(index, letter.Offset);
        }

        if (job.End is not null)
        {
            _jobs.Insert(_jobs.FindLastIndex(other => other.Order < job.Order) + 1, job);
        }

        job.Restart();
        _finishedAt.Remove(job.Id);
        _withResult.Remove(job.Id);
    }

    private IEnumerable<ModelJob> FindJobs(IEnumerable<JobId> ids) =>
        ids.Where(id => _offsets.ContainsKey(id.Partition)).Select(id => _all[id]);
}
