using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Models;

namespace Wiber.Simulation.Checks.Jobs;

/// <summary>
/// Applies the entries of a simulated cluster to the <see cref="ModelQueue"/>, and compares the broker with it after each: a job has
/// one worker, attempts are counted once, no finished job returns, no delayed job runs early, and no unfinished or dead job is lost.
/// It learns from the broker which jobs an entry has scanned, woken or leased.
/// </summary>
internal sealed partial class QueueChecker
{
    public const string Name = "queue";

    /// <summary>The delay that workers request. The model does not trust the one in the log.</summary>
    public const int PostponeMs = 700;

    /// <summary>Every requested limit is a multiple of this, so that the model need not trust the log.</summary>
    public const int LimitStep = 5;

    private readonly ModelTopics _topics;
    private readonly ModelQueue _model;
    private readonly Dictionary<string, LogIndex> _members = new(StringComparer.Ordinal);

    /// <summary>The members whose session has ended, and that still hold jobs.</summary>
    private readonly HashSet<string> _leaving = new(StringComparer.Ordinal);

    private readonly Dictionary<JobId, LoggedJob> _all = [];

    /// <summary>The unfinished jobs, in log order.</summary>
    private readonly List<LoggedJob> _jobs = [];
    private readonly List<LoggedJob> _dead = [];
    private readonly HashSet<JobId> _withResult = [];
    private readonly Dictionary<string, int?> _attemptsMax = new(StringComparer.Ordinal);
    private readonly Dictionary<JobId, LogIndex> _finishedAt = [];
    private readonly List<LoggedJob> _justFinished = [];
    private readonly Dictionary<LogIndex, (JobId Id, LogIndex Lease)[]> _heldAfter = [];
    private readonly QueueBalance _balance;
    private IReadOnlyDictionary<TopicPartition, CommittedOffset> _offsets = new Dictionary<TopicPartition, CommittedOffset>();
    private ExchangeJobs? _exchange;
    private JobScan? _scan;
    private StoredPolicy? _policy;
    private long _nowUs;
    private LogIndex _index;
    private bool _exists;

    public QueueChecker(ModelTopics topics)
    {
        (_topics, _balance) = (topics, new QueueBalance(topics));

        // The order in which the jobs of one entry join their lines is the broker's choice, so the model leaves that to CheckJobs.
        _model = new ModelQueue(() => _nowUs, isRead: _ => false) { Ended = job => NoteEnd((LoggedJob)job) };
    }

    /// <summary>The groups of the first node that applies the entry, as they are after it.</summary>
    public ConsumerGroups Groups { get; set; } = new();

    /// <summary>The jobs that have died, until a client sends them back.</summary>
    public Queue<JobId> Letters { get; } = new();

    /// <summary>Before that cluster version, a leave returns all jobs in one entry.</summary>
    public bool HasBoundedReturns { get; set; }

    public bool WasJoined { get; private set; }

    public bool HasPolicy => _policy is not null;

    public bool HasDelayedJobs => _jobs.Exists(job => job.DelayedUntilUs < ModelJob.HeldUs);

    public bool Owns(ModelTopic? topic) => topic is not null && topic.Name == _policy?.Topic;

    public JobId[] ListUnfinished() => [.. _jobs.Select(job => job.Position).Where(_balance.IsVisible)];

    public JobId[] ListDead() => [.. _dead.Select(job => job.Position)];

    public void CheckCancelled(IReadOnlyList<JobId> ids) => Check.That(
        !_jobs.Exists(job => ids.Contains(job.Position) && !job.WasSelected), $"a job of {string.Join(", ", ids)} can run after its cancellation");

    /// <summary>Whether a job was acknowledged by an entry or an earlier one.</summary>
    public bool IsFinishedAt(JobId id, LogIndex index) => _finishedAt.TryGetValue(id, out LogIndex at) && at <= index;

    /// <summary>The jobs that the member of an exchange held after its entry, under leases up to a given one.</summary>
    public IEnumerable<JobId> FindHeld(LogIndex entry, LogIndex upTo) =>
        _heldAfter[entry].Where(job => job.Lease <= upTo).Select(job => job.Id);

    /// <summary>A worker has completed a job, so the leader may finish it.</summary>
    public void NoteCompleted(JobId id) => _withResult.Add(id);

    /// <summary>A worker dead-letters a job after this many attempts, or never.</summary>
    public void NoteLimit(string member, int? attemptsMax) => _attemptsMax[member] = attemptsMax;

    public Expectation Apply(LogEntry entry, GroupCommand command)
    {
        LogIndex index = _index = entry.Index;
        _nowUs = entry.Header.TimestampUs;
        GroupStatus status = command switch
        {
            JoinGroup join => Join(index, join.Member),
            LeaveGroup leave => FindRefusal(leave.Member, leave.JoinedAt, mayBeLeaving: true)
                ?? Leave(leave.Member, leave.Reason == LeaveReason.Expired),
            PauseGroup pause => _exists ? Pause(pause.IsPaused) : GroupStatus.UnknownGroup,
            ExchangeJobs exchange => FindRefusal(exchange.Member, exchange.JoinedAt) ?? Exchange(exchange),
            SteerJobs steer => _exists ? Steer(index, steer) : GroupStatus.UnknownGroup,
            MaintainQueue maintain => _exists ? Maintain(maintain) : GroupStatus.UnknownGroup,
            EnforceDeadline enforce => _exists ? Enforce(index, enforce) : GroupStatus.UnknownGroup,
            ResetOffsets reset => Reset(index, reset),
            DeclareQueue declare => Declare(declare.Policy),
            LimitQueue limit => _exists || limit.MaxRunning > 0 ? Limit(limit.MaxRunning) : GroupStatus.UnknownGroup,
            _ => throw new SimulationException($"unexpected {command.GetType().Name} for the queue in entry {index}"),
        };
        return new Expectation(ApplyStatus.OfGroup) { Group = status };
    }

    /// <summary>Compares the queue with the model, and learns the new leases.</summary>
    public void Follow(LogIndex index)
    {
        _index = index;
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? offsets = Groups.FindOffsets(Name);
        _exists = offsets is not null;
        if (_policy is not null && _topics.Find(_policy.Topic) is null)
        {
            SetPolicy(null);
            Array.ForEach(_members.Keys.ToArray(), member => Leave(member, hasCrashed: false, isWhole: true));
        }

        Check.That(Groups.Jobs.FindPolicy(Name) == _policy, $"the queue does not have its declared policy after entry {index}");
        foreach (LoggedJob job in _jobs.FindAll(job => _topics.Find(job.Position.Partition.Topic) is null))
        {
            _jobs.Remove(job);
            _model.Jobs.Remove(job.Position);
        }

        if (_scan is { } scan && scan.Ranges.Any(range => HasAdvanced(new TopicPartition(scan.Topic, range.Partition))))
        {
            FollowCopies(index, scan.SentBack);
            CountOtherGroupsCopies(scan);
        }

        _offsets = offsets ?? new Dictionary<TopicPartition, CommittedOffset>();
        GroupMetadata? queue = Groups.DescribeGroup(Name);
        CheckDead(index, queue?.Jobs?.Dead ?? 0);
        CheckRuns(index);
        if (_exists)
        {
            CheckJobs(index);
        }

        // A job in memory whose message is gone is not counted until the upkeep or a lease ends it.
        _balance.Follow(index, queue, !_jobs.Exists(job => job.Worker is null && job.Position.Offset < PartitionOf(job.Position).FirstOffset));
        if (_exchange is { } exchange)
        {
            _heldAfter[index] = [.. _jobs.Where(job => job.Worker == exchange.Member).Select(job => (job.Position, job.Lease))];
        }

        NoteWaiting();
        (_exchange, _scan) = (null, null);
        _justFinished.Clear();

        bool HasAdvanced(TopicPartition partition) =>
            offsets?.GetValueOrDefault(partition).NextToScan > _offsets.GetValueOrDefault(partition).NextToScan;
    }

    private FoundJob Find(JobId id) =>
        Groups.Jobs.TryFindJobs(Name, jobs => jobs.Find(id), out FoundJob found) ? found : new(id, JobStatus.Unknown, null);

    /// <summary>The state of a job that the queue knows as unfinished, or null.</summary>
    private JobState? FindTracked(JobId id) => Find(id) is { State: { IsRecord: false } state } found && found.Id == id ? state : null;

    private bool IsScanned(JobId id) =>
        _offsets.TryGetValue(id.Partition, out CommittedOffset committed) && id.Offset < committed.NextToScan;

    /// <summary>Only in an undeclared queue does a dead job end by itself, after its letter was removed.</summary>
    private void CheckDead(LogIndex index, long count)
    {
        _dead.RemoveAll(job => !job.IsDead || _topics.Find(job.Position.Partition.Topic) is null);
        foreach (LoggedJob job in _dead.FindAll(job => Find(job.Position) is not { Status: JobStatus.Dead } found || found.Id != job.Position))
        {
            Check.That(
                _policy is null && job.Letter is { } letter && IsRemoved(letter),
                $"the dead job {job.Position} is lost after entry {index}");
            _model.End(job, Find(job.Position).Status == JobStatus.Cancelled ? JobStatus.Cancelled : JobStatus.Expired);
            _dead.Remove(job);
        }

        Check.That(count == _dead.Count, $"the queue counts {count} dead jobs after entry {index}, not {_dead.Count}");
    }

    private void CheckJobs(LogIndex index)
    {
        foreach (LoggedJob job in _justFinished)
        {
            Check.That(FindTracked(job.Position) is null, $"{job.Position} is still in the queue after its end in entry {index}");
        }

        var tracked = new List<(LoggedJob Job, JobState State)>();
        foreach (LoggedJob job in _jobs.ToArray())
        {
            bool isKnown = IsScanned(job.Position) || job.DelayedUntilUs is not null;
            if (isKnown && FindTracked(job.Position) is { } state)
            {
                Check.That(_offsets[job.Position.Partition].Offset <= job.Position.Offset, $"entry {index} commits past the unfinished {job.Position}");
                if (job is { Turn: null, IsRequeued: false, WokeUnderDeadline: false }
                    && job.HeaderDueUs > _nowUs && state.Details.ChangedUs == 0)
                {
                    ModelQueue.Delay(job, job.HeaderDueUs.Value);
                }

                tracked.Add((job, state));
            }
            else if (IsRemoved(job.Position) && job.Worker is null)
            {
                _jobs.Remove(job);
                _model.End(job, JobStatus.Expired);
            }
            else
            {
                Check.That(!isKnown, $"{job.Position} is lost after entry {index}: it is neither finished nor tracked");
            }
        }

        foreach ((LoggedJob job, _) in tracked.Where(each => each.Job is { Turn: null, DelayedUntilUs: null })
            .OrderBy(each => each.Job.IsRequeued ? each.State.Sequence : each.Job.Order).ToArray())
        {
            _model.JoinLine(job, isScanned: !job.IsRequeued);
            job.IsRequeued = false;
        }

        tracked.ForEach(each => CheckJob(index, each.Job, each.State));
    }

    private void NoteEnd(LoggedJob job)
    {
        if (_jobs.Remove(job))
        {
            _finishedAt[job.Position] = _index;
            _justFinished.Add(job);
        }
    }

    private void CheckJob(LogIndex index, LoggedJob job, JobState state)
    {
        Check.That(
            job.DelayedUntilUs == (state.IsHeld ? ModelJob.HeldUs : state.Phase == JobPhase.Delayed ? state.TimeUs : null),
            $"{job.Position} is {state.Phase} after entry {index}, but its delay is '{job.DelayedUntilUs}'");
        if (job.Worker is null && state.Holder is not null)
        {
            Check.That(state.Holder == _exchange?.Member && state.Lease == index, $"entry {index} must not lease {job.Position} to {state.Holder}");
            CheckRate(index);
            CheckDeadline(index, job);
            _model.Lease(job, state.Holder);
            (job.Lease, job.IsAlone) = (index, state.Phase == JobPhase.Alone);
            NoteRunningLimit(index);
        }

        job.RunnableSince = job.RunnableSince is { } since && state.CanRunSince(since.TimeUs) ? since : null;
        Check.That(
            (job.Worker, job.Lease) == (state.Holder, state.Lease),
            $"{job.Position} is leased to {state.Holder} after entry {index}, but {job.Worker} holds it");
        Check.That(
            job.Attempts == state.Attempts, $"{job.Position} has {state.Attempts} attempts after entry {index}, not {job.Attempts}");
        Check.That(
            !job.IsAlone || _jobs.Count(other => other.Worker == job.Worker && (state.IsSuspect || other.IsAlone)) == 1,
            $"the suspect {job.Position} is not alone in entry {index}");
    }

    private ModelPartition PartitionOf(JobId id) => _topics.Find(id.Partition.Topic)!.Partitions[id.Partition.Partition];

    private bool IsRemoved(JobId id) =>
        _topics.Find(id.Partition.Topic) is null || id.Offset < PartitionOf(id).FirstOffset || PartitionOf(id).IsHole(id.Offset);

    private GroupStatus Declare(StoredPolicy policy)
    {
        _startsUs.Clear();
        RestartDeadlines();
        SetPolicy(_topics.Find(policy.Topic) is null ? null : policy);
        return _policy is null ? GroupStatus.UnknownPartition : GroupStatus.Steered;
    }

    /// <summary>Each failure names its own limit of attempts, and <see cref="CheckRate"/> checks the rate.</summary>
    private void SetPolicy(StoredPolicy? policy) =>
        (_policy, _model.Policy) = (policy, new ModelPolicy(IsDeclared: policy is not null) { StartWithinMs = policy is { StartWithinMs: > 0 } ? StartWithinMs : 0 });

    private GroupStatus Limit(int maxRunning)
    {
        _model.MaxRunning = maxRunning / LimitStep * LimitStep;
        return GroupStatus.Steered;
    }

    private GroupStatus? FindRefusal(string member, LogIndex joinedAt, bool mayBeLeaving = false) =>
        !_exists ? GroupStatus.UnknownGroup
        : !_members.TryGetValue(member, out LogIndex current) || (_leaving.Contains(member) && !mayBeLeaving) ? GroupStatus.UnknownMember
        : current != joinedAt ? GroupStatus.Fenced
        : null;

    private GroupStatus Join(LogIndex index, string member)
    {
        if (Leave(member, hasCrashed: true) == GroupStatus.Incomplete)
        {
            return GroupStatus.Incomplete;
        }

        _members[member] = index;
        WasJoined = true;
        return GroupStatus.Joined;
    }

    /// <summary>An entry returns the oldest leases, until it has used its budget.</summary>
    private GroupStatus Leave(string member, bool hasCrashed, bool isWhole = false)
    {
        LoggedJob[] held = [.. _jobs.Where(job => job.Worker == member).OrderBy(job => job.Lease)];
        bool wasLeaving = _leaving.Remove(member);
        LogIndex? last = held.Take(isWhole || !HasBoundedReturns ? held.Length : Groups.Bounds.RowsPerEntry).LastOrDefault()?.Lease;
        _model.Leave(member, hasCrashed && !wasLeaving, isReturned: job => job.Lease <= last);
        if (Array.Exists(held, job => job.Worker is not null))
        {
            _leaving.Add(member);
            return GroupStatus.Incomplete;
        }

        _members.Remove(member);
        return GroupStatus.Left;
    }

    private GroupStatus Pause(bool isPaused)
    {
        _model.IsPaused = isPaused;
        return GroupStatus.PauseSet;
    }

    private GroupStatus Exchange(ExchangeJobs command)
    {
        (_exchange, _scan) = (command, command.Scan);
        Dictionary<JobId, LoggedJob> held =
            _jobs.Where(job => job.Worker == command.Member && job.Lease <= command.After).ToDictionary(job => job.Position);
        foreach (JobResult result in command.Results.Where(result => held.ContainsKey(result.First)))
        {
            LoggedJob job = held[result.First];
            switch (result.Kind)
            {
                case JobResultKind.Started:
                    job.IsStarted = job.IsAlone;
                    break;
                case JobResultKind.Released:
                    _model.Release(job);
                    break;
                case JobResultKind.Postponed:
                    _model.Postpone(job, PostponeMs);
                    break;
                case JobResultKind.LetterRejected:
                    _model.RejectLetter(job, delayMs: 0);
                    break;
                default:
                    End(job, result, command.Member);
                    break;
            }
        }

        foreach (FailedAttempt failure in command.Failures.Where(failure => held.ContainsKey(failure.Job)))
        {
            _model.Fail(held[failure.Job], (command.UsesPolicy ? _policy?.Attempts : null) ?? failure.AttemptsMax);
        }

        return GroupStatus.Exchanged;
    }

    private void Bury(LoggedJob job, JobId? letter)
    {
        _model.Bury(job, letter);
        _dead.Add(job);
        Letters.Enqueue(job.Position);
        if (_policy is not null && job.RecordPosition is { } record)
        {
            _byKeptRecord[record] = job;
        }
    }

    private void End(LoggedJob job, JobResult result, string member)
    {
        Check.That(_withResult.Contains(job.Position) || IsRemoved(job.Position), $"{job.Position} is finished, but has no result");
        switch (result.Kind)
        {
            case JobResultKind.Acknowledged:
                _balance.NoteDone();
                _model.Acknowledge(job);
                break;
            case JobResultKind.DeadLettered:
                Check.That(
                    job.HasFailedForGood || job.Attempts >= _attemptsMax[member],
                    $"{job.Position} is dead-lettered after {job.Attempts} attempts");
                Bury(job, result.Letter);
                break;
            default:
                _model.End(job, JobStatus.Expired);
                break;
        }
    }
}
