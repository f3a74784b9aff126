using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>A worker together with the leader's part of its requests. It applies each request to the broker and to the model.</summary>
internal sealed class ModelWorker(string name, ModelWorld world)
{
    private LogIndex _after;
    private bool _isMember;

    public ModelJob[] Held => Model.FindHeld(name);

    private ModelQueue Model => world.Model;

    private ExchangeJobs Poll =>
        new(ModelWorld.Queue, name, LogIndex.Zero, _after) { IsolatesSuspects = true, Backoff = Model.Policy.Backoff };

    /// <summary>A member that joins again has crashed.</summary>
    public void Join()
    {
        world.Apply(new JoinGroup(ModelWorld.Queue, name, "", 10_000, [ModelWorld.Topic]) { IsQueue = true }, GroupStatus.Joined);
        Model.Leave(name, hasCrashed: true);
        _isMember = true;
    }

    public void EnsureMember()
    {
        if (!_isMember)
        {
            Join();
        }
    }

    public void Leave(LeaveReason reason)
    {
        if (_isMember)
        {
            world.Note($"{name} {reason}");
            world.Apply(new LeaveGroup(ModelWorld.Queue, name, LogIndex.Zero, reason), GroupStatus.Left);
            NoteRemoval(hasCrashed: reason == LeaveReason.Expired);
        }
    }

    public void NoteRemoval(bool hasCrashed)
    {
        Model.Leave(name, hasCrashed);
        _isMember = false;
    }

    /// <summary>Scans in small steps until it gets a job. An idle worker must get one if any can run.</summary>
    public bool Lease(int max, bool countsMayLag = false)
    {
        EnsureMember();
        bool isIdle = Held.Length == 0;
        QueueOutcome outcome;
        bool hasHeld;
        do
        {
            // Like the leader, it proposes nothing if its outlook shows nothing to do.
            QueueOutlook outlook = world.Broker.Jobs.Foresee(Poll, world.Node.Clocks.Timestamp, out _)!;
            JobScan? scan = Scan(outlook);
            outcome = scan is null && outlook.AvailableCount == 0
                ? new QueueOutcome([], _after)
                : Send(Poll with { Max = max, Scan = scan });
            hasHeld = FollowHolds(countsMayLag);
        }
        while (outcome.Jobs.Count == 0 && (outcome.IsScanApplied || hasHeld));

        bool isFull = Model.RunningCount >= world.Node.Bounds.WorkingSet;
        ModelJob? missed = isIdle && !isFull && outcome.Jobs.Count == 0 ? Model.FindRunnable() : null;
        Assert.True(missed is null, $"{name} got no job, but {missed} can run");
        foreach ((LeaseItem leased, StoredMessage? message) in outcome.Jobs.Zip(world.Broker.ReadJobs(ModelWorld.Topic, outcome.Jobs)))
        {
            ModelJob job = Model.Jobs[leased.Id];
            world.Note($"{name} leases {job}");
            Model.Lease(job, name);
            job.AwaitsLetter = Model.IsExhausted(job);
            Assert.Equal((job.Attempts, job.Message.Payload), (leased.Attempts, ModelWorld.PayloadOf(message)));
            Assert.Equal(job.AwaitsLetter, (leased.IsFinal || leased.Attempts >= Model.Policy.Attempts) && !leased.MustRun);
        }

        foreach (ModelJob job in outcome.Jobs.Select(leased => Model.Jobs[leased.Id]))
        {
            if (job.AwaitsLetter)
            {
                StoreLetter(job);
            }
            else if (outcome.IsAlone)
            {
                Report(job, JobResultKind.Started);
                job.IsStarted = true;
            }
        }

        return outcome.Jobs.Count > 0;
    }

    public void Acknowledge(ModelJob job)
    {
        Report(job, JobResultKind.Acknowledged);
        Model.Acknowledge(job);
    }

    public void Release(ModelJob job)
    {
        Report(job, JobResultKind.Released);
        Model.Release(job);
    }

    public void Postpone(ModelJob job, long delayMs)
    {
        Report(job, JobResultKind.Postponed, result => result with { DelayMs = delayMs });
        Model.Postpone(job, delayMs);
    }

    public void Fail(ModelJob job, bool isPermanent)
    {
        world.Note($"{name} fails {job}{(isPermanent ? " permanently" : "")}");

        // With the policy, the state machine must ignore the settings in the command.
        bool usesPolicy = Model.Policy.IsDeclared && !isPermanent;
        var failure = new FailedAttempt(job.Position, usesPolicy || isPermanent ? 1 : Model.Policy.Attempts) { Error = "failed" };
        JobState? state = Send(Poll with
        {
            Failures = [failure], UsesPolicy = usesPolicy, Backoff = usesPolicy ? default : Poll.Backoff
        }).Failed[0];
        Model.Fail(job, isPermanent ? 1 : Model.Policy.Attempts);
        Assert.Equal(job.AwaitsLetter, state?.Phase == JobPhase.Exhausted);
    }

    public void StoreRecord(ModelJob job)
    {
        world.Note($"{name} records {job}");
        string output = $"output {world.Node.Log.Count}";
        world.Node.Publish(ModelWorld.OutputTopic, 0, new TestMessage(output, Key: ModelWorld.RecordKeyOf(job)));
        (job.Record, job.KeepsRecord) = (new ModelRecord(output, world.Node.WallUs), false);
    }

    public void StoreLetter(ModelJob job)
    {
        // The lease may have freed a record that retention has passed, although the job does not run again.
        if (job.Record is not null && world.FindRecord(job) is null)
        {
            Model.ExpireRecord(job);
        }

        JobId? letter = job.Removal is null ? PublishLetter(job) : null;
        Report(job, letter is null ? JobResultKind.Removed : JobResultKind.DeadLettered, result => result with { Letter = letter });
        Model.Bury(job, letter);
    }

    public void RejectLetter(ModelJob job, long delayMs)
    {
        Report(job, JobResultKind.LetterRejected, result => result with { DelayMs = delayMs, Error = "rejected" });
        Model.RejectLetter(job, delayMs);
    }

    /// <summary>
    /// A lease holds the follow-ups that it would have taken if their counts are outdated or may lag. Which those are is its choice.
    /// </summary>
    public bool FollowHolds(bool countsMayLag)
    {
        ModelJob[] held =
        [
            .. Model.Current.Where(job => job is { IsUnfinished: true, Turn: not null, Worker: null }
                && (job.First.MustWait || (countsMayLag && job.First.IsFollowUp))
                && world.Broker.Jobs.TryFindJobs(ModelWorld.Queue, jobs => jobs.Find(job.Position), out FoundJob found)
                && found.State is { IsDeferred: true }),
        ];
        Array.ForEach(held, ModelQueue.Hold);
        return held.Length > 0;
    }

    private JobId PublishLetter(ModelJob job)
    {
        MessageHeader[] headers = job.Message.Id is { } id ? [new(DeadLetterHeaders.Id, id)] : [];
        JobId letter = world.Publish(ModelWorld.DeadTopic, 0, TestMessage.Of(job.Message) with { Id = world.CreateLetterId(job), Headers = headers });
        Model.Letters.Add(letter, world.Node.WallUs);
        return letter;
    }

    private JobScan? Scan(QueueOutlook outlook) => outlook is { Backlogs: [TopicBacklog backlog], Capacity: > 0 }
        ? world.Broker.ScanJobs(ModelWorld.Queue, backlog, Math.Min(outlook.Capacity, world.Random.Next(1, 5)))
        : null;

    private void Report(ModelJob job, JobResultKind kind, Func<JobResult, JobResult>? complete = null)
    {
        world.Note($"{name} reports {job} as {kind}");
        var result = new JobResult(job.Position, 1, kind);
        Assert.Empty(Send(Poll with { Results = [complete?.Invoke(result) ?? result] }).Rejected);
    }

    private QueueOutcome Send(ExchangeJobs command)
    {
        QueueOutcome outcome = world.Apply(command, GroupStatus.Exchanged).Queue!;
        _after = LogIndex.Max(_after, outcome.Lease);
        if (outcome.IsScanApplied)
        {
            Model.NoteScan();
        }

        return outcome;
    }
}
