using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Checks the jobs of the queue after each entry: a job has one holder, the jobs of a key are leased in order, attempts are counted
/// once, no finished or cancelled job returns, no postponed or delayed job runs early, the limit holds, and no unfinished or dead job
/// is lost. It does not predict which available jobs a lease takes.
/// </summary>
internal sealed partial class QueueModel(ModelTopics topics)
{
    public const string Name = "queue";

    /// <summary>The delay that workers request. The model does not trust the one in the log.</summary>
    public const int PostponeMs = 700;

    /// <summary>Every requested limit is a multiple of this, so that the model need not trust the log.</summary>
    public const int LimitStep = 5;

    private readonly Dictionary<string, LogIndex> _members = new(StringComparer.Ordinal);

    /// <summary>The members whose session has ended, and that still hold jobs.</summary>
    private readonly HashSet<string> _leaving = new(StringComparer.Ordinal);

    private readonly Dictionary<JobId, ModelJob> _all = [];

    /// <summary>The unfinished jobs, in log order.</summary>
    private readonly List<ModelJob> _jobs = [];
    private readonly List<ModelJob> _dead = [];
    private readonly HashSet<JobId> _withResult = [];
    private readonly Dictionary<string, int?> _attemptsMax = new(StringComparer.Ordinal);
    private readonly Dictionary<JobId, LogIndex> _finishedAt = [];
    private readonly List<ModelJob> _justFinished = [];
    private readonly Dictionary<LogIndex, (JobId Id, LogIndex Lease)[]> _heldAfter = [];
    private readonly QueueBalance _balance = new(topics);
    private IReadOnlyDictionary<TopicPartition, CommittedOffset> _offsets = new Dictionary<TopicPartition, CommittedOffset>();
    private ExchangeJobs? _exchange;
    private JobScan? _scan;
    private StoredPolicy? _policy;
    private long _nowUs;
    private long _lastTurn;
    private int _limit;
    private bool _exists;
    private bool _isPaused;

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

    public JobId[] ListUnfinished() => [.. _jobs.Select(job => job.Id).Where(_balance.IsVisible)];

    public JobId[] ListDead() => [.. _dead.Select(job => job.Id)];

    public void CheckCancelled(IReadOnlyList<JobId> ids) => Check.That(
        !_jobs.Exists(job => ids.Contains(job.Id) && !job.WasSelected), $"a job of {string.Join(", ", ids)} can run after its cancellation");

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
        LogIndex index = entry.Index;
        _nowUs = entry.Header.TimestampUs;
        GroupStatus status = command switch
        {
            JoinGroup join => Join(index, join.Member),
            LeaveGroup leave => FindRefusal(leave.Member, leave.JoinedAt, mayBeLeaving: true)
                ?? Leave(leave.Member, leave.Reason == LeaveReason.Expired),
            PauseGroup pause => _exists ? Pause(pause.IsPaused) : GroupStatus.UnknownGroup,
            ExchangeJobs exchange => FindRefusal(exchange.Member, exchange.JoinedAt) ?? Exchange(index, exchange),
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
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? offsets = Groups.FindOffsets(Name);
        _exists = offsets is not null;
        if (_policy is not null && topics.Find(_policy.Topic) is null)
        {
            _policy = null;
            Array.ForEach(_members.Keys.ToArray(), member => Leave(member, hasCrashed: false, isWhole: true));
        }

        Check.That(Groups.Jobs.FindPolicy(Name) == _policy, $"the queue does not have its declared policy after entry {index}");
        _jobs.RemoveAll(job => topics.Find(job.Id.Partition.Topic) is null);
        _jobs.FindAll(job => job is { IsCancelled: true, Holder: null }).ForEach(job => Finish(index, job, JobEnd.Cancelled));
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
        _balance.Follow(index, queue, !_jobs.Exists(job => job.Holder is null && job.Id.Offset < PartitionOf(job.Id).FirstOffset));
        if (_exchange is { } exchange)
        {
            _heldAfter[index] = [.. _jobs.Where(job => job.Holder == exchange.Member).Select(job => (job.Id, job.Lease))];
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
        _dead.RemoveAll(job => job.End != JobEnd.Dead || topics.Find(job.Id.Partition.Topic) is null);
        foreach (ModelJob job in _dead.FindAll(job => Find(job.Id) is not { Status: JobStatus.Dead } found || found.Id != job.Id))
        {
            Check.That(
                _policy is null && job.Letter is { } letter && IsRemoved(letter),
                $"the dead job {job.Id} is lost after entry {index}");
            job.End = Find(job.Id).Status == JobStatus.Cancelled ? JobEnd.Cancelled : JobEnd.Expired;
            _dead.Remove(job);
        }

        Check.That(count == _dead.Count, $"the queue counts {count} dead jobs after entry {index}, not {_dead.Count}");
    }

    private void CheckJobs(LogIndex index)
    {
        foreach (ModelJob job in _justFinished)
        {
            Check.That(FindTracked(job.Id) is null, $"{job.Id} is still in the queue after its end in entry {index}");
        }

        var tracked = new List<(ModelJob Job, JobState State)>();
        foreach (ModelJob job in _jobs.ToArray())
        {
            bool isKnown = IsScanned(job.Id) || job.DelayedUntilUs is not null;
            if (isKnown && FindTracked(job.Id) is { } state)
            {
                Check.That(_offsets[job.Id.Partition].Offset <= job.Id.Offset, $"entry {index} commits past the unfinished {job.Id}");
                if (job is { Turn: null, IsRequeued: false, WokeUnderDeadline: false }
                    && job.HeaderDueUs > _nowUs && state.Details.ChangedUs == 0)
                {
                    job.DelayedUntilUs = job.HeaderDueUs;
                }

                CheckJob(index, job, state);
                tracked.Add((job, state));
            }
            else if (IsRemoved(job.Id) && job.Holder is null)
            {
                job.End = JobEnd.Expired;
                _jobs.Remove(job);
            }
            else
            {
                Check.That(!isKnown, $"{job.Id} is lost after entry {index}: it is neither finished nor tracked");
            }
        }

        foreach ((ModelJob job, _) in tracked.Where(each => each.Job is { Turn: null, DelayedUntilUs: null })
            .OrderBy(each => each.Job.IsRequeued ? each.State.Sequence : each.Job.Order).ToArray())
        {
            JoinLine(index, job);
        }

        CheckKeys(index);
    }

    /// <summary>A scan follows the order of the log, across partitions.</summary>
    private void JoinLine(LogIndex index, ModelJob job)
    {
        ModelJob? earlier = job.IsRequeued || job.Key is null ? null : _jobs.Find(other =>
            other is { Turn: null, DelayedUntilUs: null } && other.Order < job.Order
            && other.Key == job.Key && other.Id.Partition.Topic == job.Id.Partition.Topic);
        Check.That(earlier is null, $"entry {index} scans {job.Id}, but not the earlier {earlier?.Id} of its key");
        (job.Turn, job.IsRequeued) = (++_lastTurn, false);
    }

    private void CheckKeys(LogIndex index)
    {
        var first = new Dictionary<(int Topic, string Key), JobId>();
        foreach (ModelJob job in _jobs.Where(job => job is { Key: not null, Turn: not null }).OrderBy(job => job.Turn))
        {
            (int, string) key = (job.Id.Partition.Topic, job.Key!);
            if (!first.TryAdd(key, job.Id))
            {
                Check.That(job.Holder is null, $"{job.Id} is leased after entry {index}, but {first[key]} of its key is unfinished");
            }
        }
    }

    private void Finish(LogIndex index, ModelJob job, JobEnd end)
    {
        (job.End, job.DelayedUntilUs, _finishedAt[job.Id]) = (end, null, index);
        _jobs.Remove(job);
        _justFinished.Add(job);
    }

    private void CheckJob(LogIndex index, ModelJob job, JobState state)
    {
        Check.That(
            job.DelayedUntilUs == (state.IsHeld ? ModelJob.HeldUs : state.Phase == JobPhase.Delayed ? state.TimeUs : null),
            $"{job.Id} is {state.Phase} after entry {index}, but its delay is '{job.DelayedUntilUs}'");
        if (job.Holder is null && state.Holder is not null)
        {
            Check.That(
                state.Holder == _exchange?.Member && state.Lease == index && !_isPaused,
                $"entry {index} must not lease {job.Id} to {state.Holder}");
            CheckAwaited(index, job);
            CheckRate(index);
            CheckDeadline(index, job);
            Check.That(_nowUs >= job.DueUs, $"entry {index} leases {job.Id} although it is postponed");
            Check.That(
                _limit == 0 || _jobs.Count(other => other.Holder is not null) < _limit, $"entry {index} exceeds the limit of {_limit} jobs");
            (job.Holder, job.Lease, job.IsAlone) = (state.Holder, index, state.Phase == JobPhase.Alone);
            NoteRunningLimit(index);
        }

        job.RunnableSince = job.RunnableSince is { } since && state.CanRunSince(since.TimeUs) ? since : null;
        Check.That(
            (job.Holder, job.Lease) == (state.Holder, state.Lease),
            $"{job.Id} is leased to {state.Holder} after entry {index}, but {job.Holder} holds it");
        Check.That(
            job.Attempts == state.Attempts, $"{job.Id} has {state.Attempts} attempts after entry {index}, not {job.Attempts}");
        Check.That(
            !job.IsAlone || _jobs.Count(other => other.Holder == job.Holder && (state.IsSuspect || other.IsAlone)) == 1,
            $"the suspect {job.Id} is not alone in entry {index}");
    }

    private ModelPartition PartitionOf(JobId id) => topics.Find(id.Partition.Topic)!.Partitions[id.Partition.Partition];

    private bool IsRemoved(JobId id) =>
        topics.Find(id.Partition.Topic) is null || id.Offset < PartitionOf(id).FirstOffset || PartitionOf(id).IsHole(id.Offset);

    private GroupStatus Declare(StoredPolicy policy)
    {
        _startsUs.Clear();
        RestartDeadlines();
        _policy = topics.Find(policy.Topic) is null ? null : policy;
        return _policy is null ? GroupStatus.UnknownPartition : GroupStatus.Steered;
    }

    private GroupStatus Limit(int maxRunning)
    {
        _limit = maxRunning / LimitStep * LimitStep;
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
        ModelJob[] held = [.. _jobs.Where(job => job.Holder == member).OrderBy(job => job.Lease)];
        bool isAttributable = !_leaving.Remove(member) && held.Length == 1;
        LogIndex? last = held.Take(isWhole || !HasBoundedReturns ? held.Length : Groups.Bounds.RowsPerEntry).LastOrDefault()?.Lease;
        ModelJob[] returned = [.. held.Where(job => job.Lease <= last)];
        foreach (ModelJob job in returned)
        {
            job.Release(isAttempt: hasCrashed && job.IsStarted && isAttributable);
        }

        if (returned.Length < held.Length)
        {
            _leaving.Add(member);
            return GroupStatus.Incomplete;
        }

        _members.Remove(member);
        return GroupStatus.Left;
    }

    private GroupStatus Pause(bool isPaused)
    {
        _isPaused = isPaused;
        return GroupStatus.PauseSet;
    }

    private GroupStatus Exchange(LogIndex index, ExchangeJobs command)
    {
        (_exchange, _scan) = (command, command.Scan);
        Dictionary<JobId, ModelJob> held =
            _jobs.Where(job => job.Holder == command.Member && job.Lease <= command.After).ToDictionary(job => job.Id);
        foreach (JobResult result in command.Results.Where(result => held.ContainsKey(result.First)))
        {
            ModelJob job = held[result.First];
            switch (result.Kind)
            {
                case JobResultKind.Started:
                    job.IsStarted = job.IsAlone;
                    break;
                case JobResultKind.Released or JobResultKind.Postponed or JobResultKind.LetterRejected:
                    job.DueUs = result.Kind == JobResultKind.Postponed ? _nowUs + (PostponeMs * 1_000L) : 0;
                    job.Release(isAttempt: false);
                    break;
                default:
                    End(index, job, result, command.Member);
                    break;
            }
        }

        foreach (FailedAttempt failure in command.Failures)
        {
            held.GetValueOrDefault(failure.Job)?.Fail((command.UsesPolicy ? _policy?.Attempts : null) ?? failure.AttemptsMax);
        }

        return GroupStatus.Exchanged;
    }

    private void Bury(LogIndex index, ModelJob job, JobId? letter)
    {
        Finish(index, job, JobEnd.Dead);
        job.Letter = letter;
        _dead.Add(job);
        Letters.Enqueue(job.Id);
        if (_policy is not null && job.Record is { } record)
        {
            _byKeptRecord[record] = job;
        }
    }

    private void End(LogIndex index, ModelJob job, JobResult result, string member)
    {
        Check.That(_withResult.Contains(job.Id) || IsRemoved(job.Id), $"{job.Id} is finished, but has no result");
        switch (result.Kind)
        {
            case JobResultKind.Acknowledged:
                _balance.NoteDone();
                Finish(index, job, JobEnd.Done);
                break;
            case JobResultKind.DeadLettered:
                Check.That(
                    job.HasFailedForGood || job.Attempts >= _attemptsMax[member],
                    $"{job.Id} is dead-lettered after {job.Attempts} attempts");
                Bury(index, job, result.Letter);
                break;
            default:
                Finish(index, job, JobEnd.Expired);
                break;
        }
    }
}
