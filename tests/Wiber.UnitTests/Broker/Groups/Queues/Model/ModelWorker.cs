using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.Queues.State;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>A worker together with the leader's part of its requests. It applies each request to the broker and to the model.</summary>
internal sealed class ModelWorker(string name, ModelWorld world)
{
    private LogIndex _after;

    public bool IsMember { get; private set; }

    public ModelJob[] Held => Model.FindHeld(name);

    private ModelQueue Model => world.Model;

    private ExchangeJobs Poll => new(ModelWorld.Queue, name, LogIndex.Zero, _after) { IsolatesSuspects = true, Backoff = Model.Policy.Backoff };

    /// <summary>A member that joins again has crashed.</summary>
    public void Join()
    {
        world.Apply(new JoinGroup(ModelWorld.Queue, name, "", 10_000, [ModelWorld.Topic]) { IsQueue = true }, GroupStatus.Joined);
        Model.Leave(name, hasCrashed: true);
        IsMember = true;
    }

    public void Leave(LeaveReason reason)
    {
        if (IsMember)
        {
            world.Note($"{name} {reason}");
            world.Apply(new LeaveGroup(ModelWorld.Queue, name, LogIndex.Zero, reason), GroupStatus.Left);
            Model.Leave(name, hasCrashed: reason == LeaveReason.Expired);
            IsMember = false;
        }
    }

    /// <summary>Scans in small steps until it gets a job. An idle worker must get one if any can run.</summary>
    public bool Lease(int max)
    {
        if (!IsMember)
        {
            Join();
        }

        bool isIdle = Held.Length == 0;
        QueueOutcome outcome;
        do
        {
            outcome = Send(Poll with { Max = max, Scan = Scan() });
        }
        while (outcome is { Jobs: [], IsScanApplied: true });

        ModelJob? missed = isIdle && outcome.Jobs.Count == 0 ? Model.FindRunnable() : null;
        Assert.True(missed is null, $"{name} got no job, but {missed} can run");
        foreach ((LeasedJob leased, StoredMessage? message) in outcome.Jobs.Zip(world.Broker.ReadJobs(ModelWorld.Topic, outcome.Jobs)))
        {
            ModelJob job = Model.Jobs[leased.Id];
            world.Note($"{name} leases {job}");
            Model.Lease(job, name);
            Assert.Equal((job.Attempts, job.Message.Payload), (leased.Attempts, ModelWorld.PayloadOf(message)));
            Assert.Equal(job.AwaitsLetter, leased.Attempts >= Model.Policy.Attempts && !leased.MustRun);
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

    /// <summary>Scans all messages, and leases none.</summary>
    public void ScanAll()
    {
        if (!IsMember)
        {
            Join();
        }

        while (Scan() is { } scan)
        {
            Assert.True(Send(Poll with { Scan = scan }).IsScanApplied);
        }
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
        var failure = new FailedAttempt(job.Position, isPermanent ? 1 : Model.Policy.Attempts) { Error = "failed" };
        JobState? state = Send(Poll with { Failures = [failure] }).Failed[0];
        Model.Fail(job, isPermanent);
        Assert.Equal(job.AwaitsLetter, state?.Phase == JobPhase.Exhausted);
    }

    public void StoreRecord(ModelJob job)
    {
        world.Note($"{name} records {job}");
        string output = $"output {world.Node.Log.Count}";
        world.Node.Publish(ModelWorld.OutputTopic, 0, new TestMessage(output, Key: ModelWorld.RecordKeyOf(job)));
        job.Record = (output, world.Node.WallUs);
    }

    public void StoreLetter(ModelJob job)
    {
        JobId? letter = job.Removal is null ? PublishLetter(job) : null;
        Report(job, letter is null ? JobResultKind.Removed : JobResultKind.DeadLettered, result => result with { Letter = letter });
        Model.Bury(job, letter);
    }

    public void RejectLetter(ModelJob job, long delayMs)
    {
        Report(job, JobResultKind.LetterRejected, result => result with { DelayMs = delayMs, Error = "rejected" });
        Model.RejectLetter(job, delayMs);
    }

    private JobId PublishLetter(ModelJob job)
    {
        MessageHeader[] headers = job.Message.Id is { } id ? [new(DeadLetterHeaders.Id, id)] : [];
        return world.Publish(ModelWorld.DeadTopic, 0, job.Message with { Id = world.CreateLetterId(job), Headers = headers });
    }

    private JobScan? Scan() =>
        world.Broker.Groups.Foresee(Poll, world.Node.Clocks.Timestamp, out _) is { Backlogs: [TopicBacklog backlog], Capacity: > 0 and var capacity }
            ? world.Broker.ScanJobs(ModelWorld.Queue, backlog, Math.Min(capacity, world.Random.Next(1, 5)))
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
        return outcome;
    }
}
