using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Jobs;

// Cancellations, retries, resets and the leader's upkeep.
internal sealed partial class QueueChecker
{
    /// <summary>The metadata of the offsets of a reset that is meant to skip jobs, so that the model need not trust the log.</summary>
    public const string SkipMark = "skip";

    /// <summary>The jobs that were cancelled when they were dead, while they have their letters.</summary>
    private readonly List<LoggedJob> _cancelledDead = [];

    /// <summary>The latest timestamp that an upkeep has declared older than the retention.</summary>
    private long _expiredUs;

    /// <summary>The latest due time of a delayed job that the leader has woken.</summary>
    public long LatestWokenDueUs { get; private set; }

    public int RevivedCount { get; private set; }

    /// <summary>The letters that retention may remove, because their jobs were cancelled long enough ago.</summary>
    public JobId[] ListExpiredLetters()
    {
        _cancelledDead.RemoveAll(job => job is not { State: JobStatus.Cancelled, Copy: null, Letter: { } letter } || IsRemoved(letter));
        return [.. _cancelledDead.Where(job => job.CancelledUs <= _expiredUs && Owns(job)).Select(job => job.Letter!.Value).Distinct()];
    }

    private GroupStatus Steer(LogIndex index, SteerJobs command)
    {
        foreach (LoggedJob job in FindJobs(command.Cancelled))
        {
            job.WasSelected = true;
            if (job is { Copy: null, IsOpen: true })
            {
                _cancelledDead.AddRange(job.IsDead ? [job] : []);
                job.CancelledUs = job.Worker is null ? _nowUs : job.CancelledUs;
                _model.Cancel(job, command.By ?? "");
            }
        }

        foreach (LoggedJob job in FindJobs(command.Retried).Where(job => job.Copy is null && (Owns(job) || !job.IsDead)))
        {
            bool wasDelayed = job is { IsDelayed: true, IsHeld: false };
            job.Removal = job.IsDead && IsRemoved(job.Position) ? Removal.Trimmed : null;
            bool isRevived = FollowRestart(index, job, () => _model.Retry(job, command.By ?? ""));
            RevivedCount += isRevived ? 1 : 0;
            job.IsRequeued |= isRevived || (wasDelayed && IsScanned(job.Position));
        }

        FollowCopies(index, command.SentBack);
        return GroupStatus.Steered;
    }

    /// <summary>One entry wakes only some of the jobs that are due.</summary>
    private GroupStatus Maintain(MaintainQueue command)
    {
        _expiredUs = Math.Max(_expiredUs, command.ExpiredUs);
        foreach (LoggedJob job in _jobs.Where(job => job.DelayedUntilUs <= command.CalendarUs && Find(job.Position).Status == JobStatus.Waiting))
        {
            LatestWokenDueUs = Math.Max(LatestWokenDueUs, job.DelayedUntilUs!.Value);
            job.IsRequeued = IsScanned(job.Position);
            _model.Wake(job);
        }

        return GroupStatus.Steered;
    }

    /// <summary>One entry may do only a part of a reset. A job that it drops without the right to do so is found as lost.</summary>
    private GroupStatus Reset(LogIndex index, ResetOffsets command)
    {
        if (_members.Count > 0 || command.Offsets.Any(each => _topics.Find(each.Partition.Topic) is null))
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
            foreach (LoggedJob job in _all.Values.Where(job => job.Position.Partition == reset.Partition && job.DelayedUntilUs is null))
            {
                long offset = job.Position.Offset;
                if (skips && job.IsUnfinished && offset < reset.Offset && Find(job.Position).Status == JobStatus.Cancelled)
                {
                    _model.Skip(job, wasRead: offset < before, command.By ?? "");
                }
                else if (offset >= after && offset < before && job.Copy is null && !IsRemoved(job.Position))
                {
                    FollowRestart(index, job, () => _model.Rewind(job));
                    _withResult.ExceptWith(job.IsUnfinished ? [job.Position] : []);
                    job.WaitingSinceUs = null;
                }
            }
        }

        return GroupStatus.Reset;
    }

    private bool Owns(ModelJob job) => _policy is not null && _policy.Topic == _topics.Find(job.Position.Partition.Topic)?.Name;

    /// <summary>
    /// Applies a rule that can make an ended job run again, and returns whether it did. In a declared queue, the same entry removes the
    /// letter of a dead job.
    /// </summary>
    private bool FollowRestart(LogIndex index, LoggedJob job, Action rule)
    {
        (bool hadEnded, JobId? letter) = (!job.IsUnfinished, job.IsDead ? job.Letter : null);
        rule();
        if (!hadEnded || !job.IsUnfinished)
        {
            return false;
        }

        if (letter is { } stored && !IsRemoved(stored) && Owns(job))
        {
            PartitionOf(stored).Delete(index, stored.Offset);
        }

        _jobs.Insert(_jobs.FindLastIndex(other => other.Order < job.Order) + 1, job);
        (job.WaitingSinceUs, job.RunnableSince) = (null, null);
        _finishedAt.Remove(job.Position);
        _withResult.Remove(job.Position);
        return true;
    }

    private IEnumerable<LoggedJob> FindJobs(IEnumerable<JobId> ids) =>
        ids.Where(id => _offsets.ContainsKey(id.Partition)).Select(id => _all[id]);
}
