using System.Globalization;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using DeadLetter = Wiber.Client.Api.DeadLetter;
using JobOutput = Wiber.Client.Api.Groups.JobOutput;

namespace Wiber.Simulation.Checks.Models;

/// <summary>
/// Checks the leases of the queue after each entry: a job has one holder, the jobs of a key are leased in log order, attempts are
/// counted once, no finished or cancelled job returns, no postponed job runs early, the limit holds, and no job is lost.
/// It does not predict which available jobs a lease takes.
/// </summary>
internal sealed class QueueModel(ModelTopics topics)
{
    public const string Name = "queue";

    /// <summary>The delay that workers request. The model does not trust the one in the log.</summary>
    public const int PostponeMs = 700;

    /// <summary>Every requested limit is a multiple of this, so that the model need not trust the log.</summary>
    public const int LimitStep = 5;

    private readonly Dictionary<string, LogIndex> _members = new(StringComparer.Ordinal);

    /// <summary>Every stored message that is not finished, in log order.</summary>
    private readonly List<ModelJob> _jobs = [];
    private readonly HashSet<JobId> _stored = [];
    private readonly HashSet<JobId> _withResult = [];
    private readonly Dictionary<string, int?> _attemptsMax = new(StringComparer.Ordinal);
    private readonly Dictionary<JobId, LogIndex> _finishedAt = [];
    private readonly List<JobId> _justFinished = [];
    private readonly Dictionary<LogIndex, (JobId Id, LogIndex Lease)[]> _heldAfter = [];
    private readonly List<(JobId Id, JobId? Original)> _unscannedCopies = [];
    private readonly QueueBalance _balance = new(topics);
    private ExchangeJobs? _exchange;
    private StoredPolicy? _policy;
    private long _nowUs;
    private int _limit;
    private bool _exists;
    private bool _isPaused;

    public bool HasJobControl { get; set; }

    /// <summary>The dead jobs that the queue has a record of, until a client sends them back.</summary>
    public Queue<JobId> Letters { get; } = new();

    public JobId[] ListUnfinished() => [.. _jobs.Select(job => job.Id).Where(_balance.IsVisible)];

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

    public void NoteEntry(LogEntry entry, Expectation expected)
    {
        _nowUs = entry.Header.TimestampUs;
        if (expected is not { Status: ApplyStatus.Stored, Topic: { } topic, Places: { } places }
            || topic.Name.EndsWith(JobOutput.TopicSuffix, StringComparison.Ordinal)
            || !MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _))
        {
            return;
        }

        while (batch.MoveNext())
        {
            (int partition, long offset) = places[batch.Position];
            var id = new JobId(new TopicPartition(topic.Number, partition), offset);
            if (topic.Name.EndsWith(DeadLetter.TopicSuffix, StringComparison.Ordinal))
            {
                NoteLetter(Encoding.UTF8.GetString(batch.Current.Id));
                continue;
            }

            string? addressee = SentBackMark.FindAddressee(batch.Current, topic.Name);
            if (addressee is not null)
            {
                long? original = SentBackMark.FindOriginal(batch.Current, topic.Number, partition);
                JobId? replaced = addressee == Name ? id with { Offset = original ?? -1 } : null;
                _unscannedCopies.Add((id, replaced));
            }

            if (_stored.Add(id) && addressee is null or Name)
            {
                _jobs.Add(
                    new ModelJob(id, batch.Current.Has(MessageFields.Key) ? Encoding.UTF8.GetString(batch.Current.Key) : null));
            }
        }
    }

    public Expectation Apply(LogIndex index, GroupCommand command)
    {
        GroupStatus status = command switch
        {
            JoinGroup join => Join(index, join.Member),
            LeaveGroup leave => FindRefusal(leave.Member, leave.JoinedAt)
                ?? Leave(leave.Member, leave.Reason == LeaveReason.Expired),
            PauseGroup pause => _exists ? Pause(pause.IsPaused) : GroupStatus.UnknownGroup,
            ExchangeJobs exchange => FindRefusal(exchange.Member, exchange.JoinedAt) ?? Exchange(exchange),
            SteerJobs steer => _exists ? Steer(steer) : GroupStatus.UnknownGroup,
            DeclareQueue declare => Declare(declare.Policy),
            LimitQueue limit => _exists || limit.MaxRunning > 0 ? Limit(limit.MaxRunning) : GroupStatus.UnknownGroup,
            _ => throw new SimulationException($"unexpected {command.GetType().Name} for the queue in entry {index}"),
        };
        return new Expectation(ApplyStatus.OfGroup) { Group = status };
    }

    /// <summary>
    /// Compares the queue of the first node that has applied an entry with the model, and learns the new leases.
    /// </summary>
    public void Follow(LogIndex index, ConsumerGroups groups)
    {
        IReadOnlyDictionary<TopicPartition, CommittedOffset>? offsets = groups.FindOffsets(Name);
        _exists = offsets is not null;
        _policy = _policy is null || topics.Find(_policy.Topic) is null ? null : _policy;
        Check.That(groups.FindPolicy(Name) == _policy, $"the queue does not have its declared policy after entry {index}");
        _jobs.RemoveAll(job => topics.Find(job.Id.Partition.Topic) is null);
        _justFinished.AddRange(_jobs.Where(job => job is { IsCancelled: true, Holder: null }).Select(job => job.Id));
        _jobs.RemoveAll(job => job is { IsCancelled: true, Holder: null });
        if (offsets is not null)
        {
            CheckJobs(index, offsets, ReadJobs(groups, offsets));
            CountCopies(offsets);
        }

        // An older version leaves expired jobs in the queue, uncounted until they are leased.
        bool isCounted = HasJobControl && !_jobs.Exists(job => job.Holder is null && job.Id.Offset < PartitionOf(job.Id).FirstOffset);
        _balance.Follow(index, groups.DescribeGroup(Name), isCounted);
        if (_exchange is { } exchange)
        {
            _heldAfter[index] = [.. _jobs.Where(job => job.Holder == exchange.Member).Select(job => (job.Id, job.Lease))];
        }

        _exchange = null;
        _justFinished.Clear();
    }

    /// <summary>The id of a letter starts with <c>dead:GROUP:TOPIC:PARTITION:OFFSET</c>.</summary>
    private void NoteLetter(string id)
    {
        long[] position = [.. id.Split(':', '@')[2..5].Select(number => long.Parse(number, CultureInfo.InvariantCulture))];
        _withResult.Add(new JobId(new TopicPartition((int)position[0], (int)position[1]), position[2]));
    }

    /// <summary>Reads the rows that a checkpoint would store.</summary>
    private Dictionary<JobId, JobState> ReadJobs(
        ConsumerGroups groups, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        var wanted = new GroupChanges();
        foreach (JobId id in _jobs.Select(job => job.Id).Where(id => IsScanned(offsets, id)).Concat(_justFinished))
        {
            wanted.Jobs.NoteChanged(Name, id);
        }

        IReadOnlyList<JobRow> rows = groups.Freeze(wanted).Changed.Jobs;
        return rows.Where(row => !row.State.IsRecord).ToDictionary(row => row.Id, row => row.State);
    }

    private static bool IsScanned(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, JobId id) =>
        offsets.TryGetValue(id.Partition, out CommittedOffset committed) && id.Offset < committed.NextToScan;

    /// <summary>A copy that was removed before the scan is counted like any other removed message.</summary>
    private void CountCopies(IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets)
    {
        foreach ((JobId id, JobId? original) in _unscannedCopies.Where(copy => IsScanned(offsets, copy.Id)))
        {
            bool Covers(ScannedRange range) => range.Partition == id.Partition.Partition && range.From <= id.Offset && id.Offset < range.To;

            if (_exchange?.Scan is { } scan && scan.Topic == id.Partition.Topic && scan.Ranges.Any(Covers) && !scan.Gaps.Any(Covers))
            {
                _balance.NoteCopy(original);
            }
        }

        _unscannedCopies.RemoveAll(copy => IsScanned(offsets, copy.Id));
    }

    private void CheckJobs(
        LogIndex index, IReadOnlyDictionary<TopicPartition, CommittedOffset> offsets, Dictionary<JobId, JobState> tracked)
    {
        foreach (JobId id in _justFinished)
        {
            _finishedAt.Add(id, index);
            Check.That(!tracked.ContainsKey(id), $"{id} is still in the queue after its acknowledgement in entry {index}");
        }

        var unfinishedKeys = new Dictionary<(int Topic, string Key), JobId>();
        foreach (ModelJob job in _jobs)
        {
            if (tracked.TryGetValue(job.Id, out JobState state))
            {
                Check.That(
                    offsets[job.Id.Partition].Offset <= job.Id.Offset, $"entry {index} commits past the unfinished {job.Id}");
                CheckJob(index, job, state);
            }
            else if (IsRemoved(job.Id) && job.Holder is null)
            {
                continue;
            }
            else
            {
                Check.That(
                    !IsScanned(offsets, job.Id), $"{job.Id} is lost after entry {index}: it is neither finished nor tracked");
            }

            if (job.Key is { } key && !unfinishedKeys.TryAdd((job.Id.Partition.Topic, key), job.Id))
            {
                Check.That(
                    job.Holder is null,
                    $"{job.Id} is leased after entry {index}, but "
                    + $"{unfinishedKeys[(job.Id.Partition.Topic, key)]} of its key is unfinished");
            }
        }

        _jobs.RemoveAll(job => !tracked.ContainsKey(job.Id) && IsRemoved(job.Id));
    }

    private void CheckJob(LogIndex index, ModelJob job, JobState state)
    {
        job.DueUs ??= _nowUs + (PostponeMs * 1_000L);
        if (job.Holder is null && state.Holder is not null)
        {
            Check.That(
                state.Holder == _exchange?.Member && state.Lease == index && !_isPaused,
                $"entry {index} must not lease {job.Id} to {state.Holder}");
            Check.That(_nowUs >= job.DueUs, $"entry {index} leases {job.Id} although it is postponed");
            Check.That(
                _limit == 0 || _jobs.Count(other => other.Holder is not null) < _limit, $"entry {index} exceeds the limit of {_limit} jobs");
            (job.Holder, job.Lease, job.IsAlone) = (state.Holder, index, state.Phase == JobPhase.Alone);
        }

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

    private bool IsRemoved(JobId id) => id.Offset < PartitionOf(id).FirstOffset || PartitionOf(id).IsHole(id.Offset);

    private GroupStatus Declare(StoredPolicy policy)
    {
        _policy = topics.Find(policy.Topic) is null ? null : policy;
        return _policy is null ? GroupStatus.UnknownPartition : GroupStatus.Steered;
    }

    private GroupStatus Limit(int maxRunning)
    {
        _limit = maxRunning / LimitStep * LimitStep;
        return GroupStatus.Steered;
    }

    private GroupStatus Steer(SteerJobs command)
    {
        _balance.Discard(command.Cancelled);
        _balance.SendBack(command.SentBack);
        foreach (ModelJob job in _jobs)
        {
            job.DueUs = command.Retried.Contains(job.Id) ? 0 : job.DueUs;
            if (command.Cancelled.Contains(job.Id))
            {
                job.Cancel();
            }
        }

        return GroupStatus.Steered;
    }

    private GroupStatus? FindRefusal(string member, LogIndex joinedAt) =>
        !_exists ? GroupStatus.UnknownGroup
        : !_members.TryGetValue(member, out LogIndex current) ? GroupStatus.UnknownMember
        : current != joinedAt ? GroupStatus.Fenced
        : null;

    private GroupStatus Join(LogIndex index, string member)
    {
        Leave(member, hasCrashed: true);
        _members[member] = index;
        return GroupStatus.Joined;
    }

    private GroupStatus Leave(string member, bool hasCrashed)
    {
        _members.Remove(member);
        bool isAttributable = _jobs.Count(job => job.Holder == member) == 1;
        foreach (ModelJob job in _jobs.Where(job => job.Holder == member))
        {
            job.Release(isAttempt: hasCrashed && job.IsStarted && isAttributable);
        }

        return GroupStatus.Left;
    }

    private GroupStatus Pause(bool isPaused)
    {
        _isPaused = isPaused;
        return GroupStatus.PauseSet;
    }

    private GroupStatus Exchange(ExchangeJobs command)
    {
        _exchange = command;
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
                    job.DueUs = result.Kind == JobResultKind.Postponed ? null : 0;
                    job.Release(isAttempt: false);
                    break;
                default:
                    Check.That(_withResult.Contains(job.Id) || IsRemoved(job.Id), $"{job.Id} is finished, but has no result");
                    Check.That(
                        result.Kind != JobResultKind.DeadLettered || job.Attempts >= _attemptsMax[command.Member],
                        $"{job.Id} is dead-lettered after {job.Attempts} attempts");
                    _balance.Note(job.Id, result.Kind);
                    _jobs.Remove(job);
                    _justFinished.Add(job.Id);
                    if (result.Kind == JobResultKind.DeadLettered && HasJobControl)
                    {
                        Letters.Enqueue(job.Id);
                    }

                    break;
            }
        }

        foreach (FailedAttempt failure in command.Failures)
        {
            held.GetValueOrDefault(failure.Job)?.Fail(failure.AttemptsMax);
        }

        return GroupStatus.Exchanged;
    }

    private sealed class ModelJob(JobId id, string? key)
    {
        private bool _isExhausted;

        public JobId Id => id;

        public string? Key => key;

        public string? Holder { get; set; }

        public LogIndex Lease { get; set; }

        public int Attempts { get; private set; }

        public bool IsAlone { get; set; }

        public bool IsStarted { get; set; }

        /// <summary>The end of its postponement; null until the time of the postponing entry is known.</summary>
        public long? DueUs { get; set; } = 0;

        /// <summary>Whether a cancellation named it. That has no effect while its dead letter is being stored.</summary>
        public bool WasSelected { get; private set; }

        public bool IsCancelled { get; private set; }

        public void Cancel() => (WasSelected, IsCancelled, IsAlone, IsStarted) = (true, !_isExhausted, false, false);

        /// <summary>After its last attempt, a job stays with its holder until its dead letter is stored.</summary>
        public void Fail(int attemptsMax)
        {
            if (_isExhausted)
            {
                return;
            }

            Attempts++;
            (_isExhausted, IsAlone, IsStarted) = (attemptsMax > 0 && Attempts >= attemptsMax && !IsCancelled, false, false);
            if (!_isExhausted)
            {
                Release(isAttempt: false);
            }
        }

        public void Release(bool isAttempt)
        {
            Attempts += isAttempt ? 1 : 0;
            (Holder, Lease, IsAlone, IsStarted, _isExhausted) = (null, LogIndex.Zero, false, false, false);
        }
    }
}
