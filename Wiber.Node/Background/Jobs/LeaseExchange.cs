using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Jobs;

/// <summary>
/// Decides how one lease request is served: when it proposes, how long it waits for jobs, and which jobs become dead letters.
/// It has no clock or task, so it also runs in simulated time.
/// </summary>
internal sealed class LeaseExchange
{
    /// <summary>A long poll checks this often for what does not wake it, such as the loss of leadership.</summary>
    private const int RecheckMs = 1_000;

    /// <summary>How long a request yields an available job to the requests in flight.</summary>
    private const int YieldMs = 20;

    /// <summary>Entries that a request may still propose after its deadline, enough to scan up to a queue's limit.</summary>
    private const int LateRoundsMax = (QueueLimits.JobsPerQueue / QueueLimits.JobsPerScan) + 2;

    private const int ConcurrentLettersMax = 32;

    private readonly MessageBroker _broker;
    private readonly FailingWorkers _failing;
    private readonly ILeaseCaller _caller;
    private readonly ExchangeJobs _poll;
    private readonly IReadOnlyList<string> _topics;
    private readonly IEnumerator<LeaseStep> _steps;
    private readonly Dictionary<string, string?> _letterErrors = [];
    private long _nowMs;
    private Timestamp _timestamp;

    /// <param name="broker">The leader's state.</param>
    /// <param name="failing">Decides whether the member backs off.</param>
    /// <param name="caller">The member's settings and permissions.</param>
    /// <param name="command">The request, without a scan.</param>
    /// <param name="failures">The failures that are in the command, in its order.</param>
    /// <param name="outlook">The member's outlook when the request arrived.</param>
    /// <param name="waitMs">How long the member is willing to wait for jobs.</param>
    public LeaseExchange(
        MessageBroker broker, FailingWorkers failing, ILeaseCaller caller,
        ExchangeJobs command, List<JobFailure> failures, QueueOutlook outlook, int waitMs)
    {
        _broker = broker;
        _failing = failing;
        _topics = outlook.Member.Topics;
        _caller = caller;
        _poll = command with { Results = [], Failures = [], UsesPolicy = false };
        Result = new LeaseResult { Lease = (long)command.After.Value, IsPaused = outlook.IsPaused, IsLimited = outlook.IsLimited };

        // The response to a failure must not be delayed, and a member that waits must not outlast its session.
        waitMs = failures.Count > 0 ? 0 : Math.Min(waitMs, outlook.Member.SessionTimeoutMs / 2);
        _steps = Run(command, failures, waitMs).GetEnumerator();
    }

    /// <summary>The output that the request reports. It is stored no later than the results.</summary>
    public IReadOnlyList<JobOutput> Outputs { get; init; } = [];

    /// <summary>The response. It is valid after the last step, and at every <see cref="LeaseStep.Wait"/>.</summary>
    public LeaseResult Result { get; }

    /// <summary>Returns the next step, or null at the end. The previous step must be complete.</summary>
    /// <param name="elapsed">For the request's deadline.</param>
    /// <param name="timestamp">For the jobs' backoffs.</param>
    public LeaseStep? Next(ElapsedTime elapsed, Timestamp timestamp)
    {
        (_nowMs, _timestamp) = (elapsed.Ms, timestamp);
        return _steps.MoveNext() ? _steps.Current : null;
    }

    private static FailedJob ToDocument(FailedMessage failed) => new()
    {
        Topic = failed.Attempt.Topic,
        Partition = failed.Attempt.Partition,
        Offset = failed.Attempt.Offset,
        Attempt = failed.Count,
    };

    private IEnumerable<LeaseStep> Run(ExchangeJobs command, List<JobFailure> failures, int waitMs)
    {
        if (Outputs.Count > 0)
        {
            var records = new RecordWrite(_broker, command, Outputs);
            yield return new LeaseStep.Write(records.Run());
            _failing.NoteResults(_poll with { Results = records.Acknowledged }, _nowMs);
            command = command with { Results = records.Remaining };
        }

        foreach (string topic in failures.Select(failure => failure.Topic).Distinct())
        {
            if (_caller.FindDeadTopic(topic) is { } deadTopic)
            {
                // The worker is warned at the first failure, and not only after the last attempt.
                yield return new LeaseStep.Write(DeadLetterWrite.Check(_broker, deadTopic, error => _letterErrors[topic] = error));
            }
        }

        foreach (LeaseStep step in command.Max > 0 ? Lease(command, failures, _nowMs + waitMs) : Report(command, failures))
        {
            yield return step;
        }
    }

    private IEnumerable<LeaseStep> Report(ExchangeJobs command, List<JobFailure> failures)
    {
        if (command.Results.Count + command.Failures.Count > 0)
        {
            // A member that backs off still asks for jobs, and this step would not return them.
            var propose = new LeaseStep.Propose(command with { Max = 0 });
            yield return propose;
            foreach (LeaseStep step in TakeResults(command, failures, propose.Outcome!))
            {
                yield return step;
            }
        }
    }

    private IEnumerable<LeaseStep> Lease(ExchangeJobs command, List<JobFailure> failures, long deadlineMs)
    {
        bool isRepeated = false;
        for (int lateRounds = 0; lateRounds < LateRoundsMax && Result.Messages.Count == 0; lateRounds += _nowMs < deadlineMs ? 0 : 1)
        {
            LogIndex seen = _broker.AppliedIndex;
            long? backoffMs = _failing.FindBackoffMs(command, _nowMs);
            if (backoffMs > 0)
            {
                foreach (LeaseStep step in Report(command, failures))
                {
                    yield return step;
                }

                (command, failures) = (_poll, []);
                if (_nowMs < deadlineMs)
                {
                    int waitMs = (int)Math.Min(Math.Min(deadlineMs - _nowMs, backoffMs.Value), RecheckMs);
                    yield return new LeaseStep.Wait(_topics, seen, waitMs, IsYielding: true);
                }

                continue;
            }

            var dispatch = new LeaseStep.Dispatch(backoffMs is null ? command : command with { Max = 1 }, isRepeated);
            yield return dispatch;
            QueueOutlook outlook = dispatch.Outlook!;
            (Result.IsPaused, Result.IsLimited) = (outlook.IsPaused, outlook.IsLimited);
            if (dispatch.Outcome is { } outcome)
            {
                if (backoffMs is not null && outcome.Jobs.Count > 0)
                {
                    _failing.NoteProbe(command, _nowMs);
                }

                foreach (LeaseStep step in TakeResults(command, failures, outcome).Concat(TakeLease(outcome)))
                {
                    yield return step;
                }

                (command, failures) = (_poll, []);
            }
            else if (outlook.AvailableCount > 0)
            {
                yield return new LeaseStep.Wait(_topics, seen, YieldMs, IsYielding: true);
            }
            else if (_nowMs < deadlineMs)
            {
                long dueMs = outlook.NextDue is { } due ? (long)(due - _timestamp).TotalMilliseconds + 1 : RecheckMs;
                int waitMs = (int)Math.Clamp(Math.Min(deadlineMs - _nowMs, dueMs), 1, RecheckMs);
                yield return new LeaseStep.Wait(_topics, seen, waitMs, IsYielding: false);
            }
            else
            {
                yield break;
            }

            isRepeated = dispatch.Outcome is not null || outlook.AvailableCount > 0;
        }
    }

    private IEnumerable<LeaseStep> TakeResults(ExchangeJobs command, List<JobFailure> failures, QueueOutcome outcome)
    {
        _failing.NoteResults(command, _nowMs);
        Result.IsPaused = outcome.IsPaused;
        Result.Rejected.AddRange(outcome.Rejected.Select(id => new JobRange
        {
            Topic = _broker.FindTopicName(id.Partition.Topic) ?? "",
            Partition = id.Partition.Partition,
            Offset = id.Offset,
        }));
        var exhausted = new List<FailedMessage>();
        for (int i = 0; i < failures.Count; i++)
        {
            (JobId id, int attemptsMax) = command.Failures[i];
            JobState? state = outcome.Failed[i];
            FailedMessage failed = Describe(failures[i].Topic, id, failures[i].Reason, state?.Attempts ?? attemptsMax);
            if (state is { Phase: JobPhase.Exhausted }
                && state.Value.Holder == _poll.Member
                && (attemptsMax > 0 || state.Value.Details.IsFinal))
            {
                exhausted.Add(failed);
            }
            else if (state is not null)
            {
                Result.Failed.Add(ToDocument(failed) with
                {
                    PauseMs = command.Backoff.AfterMs(failed.Count),
                    DeadLetterError = _letterErrors.GetValueOrDefault(failed.Attempt.Topic),
                });
            }
            else
            {
                // The job was cancelled or removed, or this repeats a request whose response was lost.
                string? deadTopic = _caller.FindDeadTopic(failed.Attempt.Topic);
                DeadLetterPlace? dead = deadTopic is null ? null : new DeadLetterWrite(_broker, failed, deadTopic).FindEarlier();
                Result.Failed.Add(ToDocument(failed) with { Dead = dead });
            }
        }

        return Finish([], exhausted, _poll.After);
    }

    /// <summary>Reads the messages of a lease, and finishes the jobs that are not to run.</summary>
    private IEnumerable<LeaseStep> TakeLease(QueueOutcome outcome)
    {
        if (outcome.Jobs is not [var first, ..] || _broker.FindTopicName(first.Id.Partition.Topic) is not { } topic)
        {
            yield break;
        }

        _caller.RequireReadable(topic);
        int? attemptsMax = _caller.FindDeadTopic(topic) is null ? null : _caller.AttemptsMax;
        StoredMessage?[] messages = _broker.ReadJobs(topic, outcome.Jobs);
        var removed = new List<JobResult>();
        var exhausted = new List<FailedMessage>();
        foreach ((LeaseItem job, StoredMessage? message) in outcome.Jobs.Zip(messages))
        {
            if (message is null)
            {
                removed.Add(ToResult(job.Id, letter: default));
            }
            else if ((job.IsFinal || job.Attempts >= attemptsMax) && !job.MustRun)
            {
                exhausted.Add(Describe(topic, job.Id, string.IsNullOrEmpty(job.Error) ? null : job.Error, job.Attempts));
            }
            else
            {
                Result.Messages.Add(message.Value);
                Result.Attempts.Add(job.Attempts + 1);
            }
        }

        foreach (LeaseStep step in Finish(removed, exhausted, outcome.Lease))
        {
            yield return step;
        }

        if (Result.Messages.Count > 0)
        {
            Result.Lease = (long)outcome.Lease.Value;
            Result.Topic = (topic, first.Id.Partition.Topic);
            Result.IsAlone = outcome.IsAlone;
        }
    }

    /// <summary>
    /// Finishes jobs on behalf of the member. A letter is stored before its job is finished, and is deduplicated by its id if
    /// the leader fails in between.
    /// </summary>
    private IEnumerable<LeaseStep> Finish(List<JobResult> results, List<FailedMessage> exhausted, LogIndex lease)
    {
        foreach (DeadLetterWrite[] chunk in exhausted
            .Select(failed => new DeadLetterWrite(
                _broker, failed, _caller.FindDeadTopic(failed.Attempt.Topic) ?? failed.Attempt.Topic + DeadLetter.TopicSuffix))
            .Chunk(ConcurrentLettersMax))
        {
            yield return new LeaseStep.Write([new QueueStep.Fork(chunk.Select(write => write.Run()))]);
            foreach ((FailedMessage failed, LetterOutcome letter) in chunk.Select(write => (write.Failed, write.Outcome)))
            {
                int? pauseMs = letter.IsRejected ? Math.Max(LetterOutcome.BackoffMsMin, _poll.Backoff.LongestMs) : null;
                Result.Failed.Add(ToDocument(failed) with
                {
                    Dead = letter.Position,
                    DeadLetterError = letter.Error,
                    PauseMs = pauseMs,
                    LastError = lease > _poll.After && failed.Attempt.Reason != JobNote.CrashError ? failed.Attempt.Reason : null,
                });
                results.Add(ToResult(failed.Job, letter) with { DelayMs = pauseMs ?? 0 });
            }
        }

        if (results.Count > 0)
        {
            yield return new LeaseStep.Propose(_poll with { Max = 0, After = lease, Results = results });
        }
    }

    private JobResult ToResult(JobId id, LetterOutcome letter) => letter switch
    {
        { Position: not null } => new JobResult(id, 1, JobResultKind.DeadLettered) { Letter = letter.FindId(_broker) },
        { Error: { } error } => new JobResult(id, 1, JobResultKind.LetterRejected) { Error = JobNote.Shorten(error) },
        _ => new JobResult(id, 1, JobResultKind.Removed),
    };

    private FailedMessage Describe(string topic, JobId id, string? reason, int attempts) =>
        FailedMessage.Of(_poll.Group, topic, id, reason, attempts);
}

/// <summary>The retry settings and permissions of the member that sent a lease request.</summary>
internal interface ILeaseCaller
{
    /// <summary>The maximum number of attempts, or null for no limit.</summary>
    public int? AttemptsMax { get; }

    /// <summary>The dead-letter topic for the jobs of a topic, or null if they are retried indefinitely.</summary>
    public string? FindDeadTopic(string topic);

    /// <summary>Throws if the member may not read the topic.</summary>
    public void RequireReadable(string topic);
}
