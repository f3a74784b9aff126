using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.Queues;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;

namespace Wiber.Node.Api.Groups.Queues;

/// <summary>Serves one lease request: applies its results, stores dead letters, and waits for jobs.</summary>
internal sealed class LeaseExchange(
    NodeContext node, ReadGate gate, DeadLetterWriter letters, QueueDispatcher dispatcher,
    JobRequest request, HttpContext context)
{
    /// <summary>A long poll checks this often for what does not wake it, such as the loss of leadership.</summary>
    private const int RecheckMs = 1_000;

    /// <summary>How long a request yields an available job to the requests in flight.</summary>
    private const int YieldMs = 20;

    /// <summary>Entries that a request may still propose after its deadline, enough to scan up to a queue's limit.</summary>
    private const int LateRoundsMax = (QueueLimits.JobsPerQueue / QueueLimits.JobsPerScan) + 2;

    private const int ConcurrentLettersMax = 32;

    private readonly ExchangeJobs _poll = request.Poll;
    private readonly LeaseResult _result = new() { Lease = (long)request.Poll.After.Value };
    private bool _isWatcher;

    private long NowUs => node.Clocks.Clock.Read().TimeUs;

    public async Task<LeaseResult> RunAsync(int waitMs)
    {
        QueueOutlook outlook = await RequireMemberAsync();
        _result.IsPaused = outlook.IsPaused;
        ExchangeJobs command = request.ToCommand(node.Broker, Caller.Of(context.Request), out List<JobFailure> failures);
        foreach (string topic in failures.Select(failure => failure.Topic).Distinct())
        {
            if (request.Retry.FindDeadTopic(topic) is { } deadTopic)
            {
                await letters.RequireAsync(deadTopic, context.Request);
            }
        }

        if (command.Max > 0)
        {
            // The response to a failure must not be delayed, and a member that waits must not outlast its session.
            waitMs = failures.Count > 0 ? 0 : Math.Min(waitMs, outlook.Member.SessionTimeoutMs / 2);
            await LeaseAsync(command, failures, Environment.TickCount64 + waitMs);
        }
        else if (command.Results.Count + command.Failures.Count > 0)
        {
            await TakeResultsAsync(command, failures, await ProposeAsync(command));
        }

        return _result;
    }

    private static FailedJob ToDocument(FailedMessage failed) => new()
    {
        Topic = failed.Attempt.Topic,
        Partition = failed.Attempt.Partition,
        Offset = failed.Attempt.Offset,
        Attempt = failed.Count,
    };

    private async Task<QueueOutlook> RequireMemberAsync()
    {
        // A new leader may not have applied the join or the lease yet, nor the creation of the lease's topic.
        if (node.Broker.AppliedIndex < _poll.After || node.Broker.AppliedIndex < _poll.JoinedAt)
        {
            await gate.ConfirmAsync(context.RequestAborted);
        }

        QueueOutlook outlook = Foresee();
        request.RequireIssuedLease(node.Broker);

        // Invalid settings must not surface only when a job that they apply to is already leased.
        foreach (string topic in outlook.Member.Topics)
        {
            request.Retry.FindDeadTopic(topic);
        }

        node.GroupSessions.NoteHeard(_poll.Group, _poll.Member);
        return outlook;
    }

    private QueueOutlook Foresee()
    {
        QueueOutlook outlook = node.Broker.Groups.Foresee(_poll, NowUs, out GroupStatus problem) ?? throw Reject(problem);
        GroupPath.RequireTopics(context.Request, outlook.Member.Topics);
        return outlook;
    }

    private ProblemException Reject(GroupStatus status) => new(GroupProblems.Of(
        status == GroupStatus.UnknownGroup ? GroupStatus.UnknownMember : status, _poll.Group, _poll.Member));

    private async Task LeaseAsync(ExchangeJobs command, List<JobFailure> failures, long deadline)
    {
        try
        {
            bool isRepeated = false;
            for (int lateRounds = 0; lateRounds < LateRoundsMax; lateRounds += Environment.TickCount64 < deadline ? 0 : 1)
            {
                LogIndex seen = node.Broker.AppliedIndex;
                QueueOutlook? outlook = null;
                GroupOutcome? applied =
                    await dispatcher.TryExchangeAsync(command, () => outlook = Foresee(), isRepeated, context.Request);
                _result.IsPaused = outlook!.IsPaused;
                if (applied is not null)
                {
                    QueueOutcome outcome = applied.Queue ?? throw Reject(applied.Status);
                    await TakeResultsAsync(command, failures, outcome);
                    if (await TryTakeLeaseAsync(outcome))
                    {
                        return;
                    }

                    (command, failures) = (_poll, []);
                }
                else if (!await WaitAsync(outlook, seen, deadline))
                {
                    return;
                }

                isRepeated = applied is not null || outlook.AvailableCount > 0;
            }
        }
        finally
        {
            if (_isWatcher)
            {
                dispatcher.Watchers.Release();
            }
        }
    }

    /// <summary>Waits until the outlook may have changed. Returns false if the request is to end without jobs.</summary>
    private async Task<bool> WaitAsync(QueueOutlook outlook, LogIndex seen, long deadline)
    {
        bool isYielding = outlook.AvailableCount > 0;
        long leftMs = deadline - Environment.TickCount64;
        if (node.Stopping.IsCancellationRequested || (leftMs <= 0 && !isYielding))
        {
            return false;
        }

        long dueMs = outlook.NextDueUs is { } dueUs ? ((dueUs - NowUs) / 1_000) + 1 : RecheckMs;
        int waitMs = isYielding ? YieldMs : (int)Math.Clamp(Math.Min(leftMs, dueMs), 1, RecheckMs);
        if (_isWatcher || isYielding)
        {
            await WatchAsync(outlook.Member.Topics, seen, waitMs);
        }
        else
        {
            _isWatcher = await dispatcher.Watchers.WaitAsync(waitMs, context.RequestAborted);
        }

        node.Leadership.Require(context.Request);
        return true;
    }

    private async Task WatchAsync(IReadOnlyList<string> topics, LogIndex seen, int waitMs)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, node.Stopping);
        waiting.CancelAfter(waitMs);
        Task first = await Task.WhenAny(
        [
            node.Broker.Groups.WaitForQueueAsync(_poll.Group, seen, waiting.Token),
            .. topics.Select(topic => node.Broker.WaitForTopicAsync(topic, seen, waiting.Token)),
        ]);
        await waiting.CancelAsync();
        await LongPoll.IsCompletedAsync(first, context.RequestAborted);
    }

    private async Task<QueueOutcome> ProposeAsync(ExchangeJobs command)
    {
        GroupOutcome outcome = (await node.Proposer.ProposeAsync(command, context.Request)).Group!;
        return outcome.Queue ?? throw Reject(outcome.Status);
    }

    /// <summary>Finishes jobs on behalf of the member.</summary>
    private async Task FinishAsync(List<JobResult> results, LogIndex lease)
    {
        if (results.Count > 0)
        {
            await ProposeAsync(_poll with { Max = 0, After = lease, Results = results });
        }
    }

    private async Task TakeResultsAsync(ExchangeJobs command, List<JobFailure> failures, QueueOutcome outcome)
    {
        _result.IsPaused = outcome.IsPaused;
        _result.Rejected.AddRange(outcome.Rejected.Select(id => new JobRange
        {
            Topic = node.Broker.FindTopicName(id.Partition.Topic) ?? "",
            Partition = id.Partition.Partition,
            Offset = id.Offset,
        }));
        var exhausted = new List<FailedMessage>();
        for (int i = 0; i < failures.Count; i++)
        {
            (JobId id, int attemptsMax) = command.Failures[i];
            JobState? state = outcome.Failed[i];
            FailedMessage failed = Describe(failures[i].Topic, id, failures[i].Reason, state?.Attempts ?? attemptsMax);
            if (state is { Phase: JobPhase.Exhausted } && state.Value.Holder == _poll.Member && attemptsMax > 0)
            {
                exhausted.Add(failed);
            }
            else if (state is not null)
            {
                _result.Failed.Add(ToDocument(failed) with { PauseMs = command.Backoff.AfterMs(failed.Count) });
            }
            else
            {
                // The job is finished, so this repeats a request whose response was lost.
                string? deadTopic = request.Retry.FindDeadTopic(failed.Attempt.Topic);
                _result.Failed.Add(ToDocument(failed) with { Dead = deadTopic is null ? null : letters.Find(failed, deadTopic) });
            }
        }

        await FinishAsync(await StoreLettersAsync(exhausted), _poll.After);
    }

    /// <summary>Reads the messages of a lease, and finishes the jobs that are not to run. Returns whether any are left.</summary>
    private async Task<bool> TryTakeLeaseAsync(QueueOutcome outcome)
    {
        if (outcome.Jobs is not [var first, ..] || node.Broker.FindTopicName(first.Id.Partition.Topic) is not { } topic)
        {
            return false;
        }

        GroupPath.RequireTopics(context.Request, [topic]);
        int? attemptsMax = request.Retry.FindDeadTopic(topic) is null ? null : request.Retry.Attempts;
        StoredMessage?[] messages = node.Broker.ReadJobs(topic, outcome.Jobs);
        var removed = new List<JobResult>();
        var exhausted = new List<FailedMessage>();
        foreach ((LeasedJob job, StoredMessage? message) in outcome.Jobs.Zip(messages))
        {
            if (message is null)
            {
                removed.Add(new JobResult(job.Id, 1, JobResultKind.Acknowledged));
            }
            else if (job.Attempts >= attemptsMax)
            {
                exhausted.Add(Describe(topic, job.Id, reason: null, job.Attempts));
            }
            else
            {
                _result.Messages.Add(message.Value);
                _result.Attempts.Add(job.Attempts + 1);
            }
        }

        if (exhausted.Count > 0)
        {
            await letters.RequireAsync(request.Retry.FindDeadTopic(topic)!, context.Request);
        }

        await FinishAsync([.. removed, .. await StoreLettersAsync(exhausted)], outcome.Lease);
        if (_result.Messages.Count == 0)
        {
            return false;
        }

        _result.Lease = (long)outcome.Lease.Value;
        _result.Topic = (topic, first.Id.Partition.Topic);
        _result.IsAlone = outcome.IsAlone;
        return true;
    }

    /// <summary>
    /// A letter is stored before its job is finished, and is deduplicated by its id if the leader fails in between.
    /// </summary>
    private async Task<List<JobResult>> StoreLettersAsync(List<FailedMessage> exhausted)
    {
        var results = new List<JobResult>();
        foreach (FailedMessage[] chunk in exhausted.Chunk(ConcurrentLettersMax))
        {
            DeadLetterPlace?[] letterPlaces = await Task.WhenAll(chunk.Select(
                failed => letters.StoreAsync(failed, request.Retry.FindDeadTopic(failed.Attempt.Topic)!, context.Request)));
            foreach ((FailedMessage failed, DeadLetterPlace? dead) in chunk.Zip(letterPlaces))
            {
                _result.Failed.Add(ToDocument(failed) with { Dead = dead });
                results.Add(new JobResult(
                    new JobId(failed.Partition, failed.Attempt.Offset),
                    1,
                    dead is null ? JobResultKind.Acknowledged : JobResultKind.DeadLettered));
            }
        }

        return results;
    }

    private FailedMessage Describe(string topic, JobId id, string? reason, int attempts) => new(
        _poll.Group,
        id.Partition,
        new GroupAttempt { Topic = topic, Partition = id.Partition.Partition, Offset = id.Offset, Reason = reason },
        attempts);
}
