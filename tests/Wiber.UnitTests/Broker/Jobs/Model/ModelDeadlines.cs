using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>
/// Lets a leader watch the queue for some seconds. All other time in a run is like an outage, and must not count toward a deadline.
/// </summary>
internal sealed class ModelDeadlines(ModelWorld world, ModelFamilies families)
{
    /// <summary>The ticks without time that can follow an earlier lease at a limit.</summary>
    private const int SecondsAfterLimit = 2;

    private bool _isAtLimit;

    /// <summary>The time that the ticks of the current leader have reported.</summary>
    private long _waitedMs;

    private ModelQueue Model => world.Model;

    public void Watch()
    {
        long commitMs = world.Pick([0, 0, 100, 1_500]);
        var leader = new ModelLeader(world.Node) { Applied = Follow, CommitMs = commitMs, Committing = () => Model.CountWait(commitMs) };
        (_isAtLimit, _waitedMs) = (false, 0);
        leader.Run(afterMs: 0);
        if (Model.Policy.StartWithinMs > 0 && (Model.MaxRunning > 0 || Model.Policy.StartsEveryMs > 0) && world.Chance(50))
        {
            Work(leader);
        }
        else
        {
            Idle(leader);
        }
    }

    private void Idle(ModelLeader leader)
    {
        int seconds = world.Random.Next(1, 10);
        world.Note($"a leader watches for {seconds} s, with commits of {leader.CommitMs} ms");
        ModelJob[] waiting = Model is { Policy.StartWithinMs: > 0, IsPaused: false, RunningCount: 0 }
            ? [.. Model.Current.Where(job => Model.CanRun(job) && job.Removal is null && !job.First.IsFollowUp && !IsUnreadDelay(job))]
            : [];
        for (int second = 1; second <= seconds; second++)
        {
            // After the tick, and before the leader has ended any job.
            Model.CountWait(1_000);
            leader.Run(afterMs: 1_000, batchesMax: 1);
            bool areOverdue = waiting.Length > 0 && _waitedMs >= Model.Policy.StartWithinMs;
            if (areOverdue && waiting.FirstOrDefault(job => job.IsUnfinished) is { } overdue)
            {
                Assert.False(WouldLease(), $"{overdue} can start after its deadline");
            }

            leader.Run(afterMs: 0);
        }

        ModelJob[] doomed = (seconds - SecondsAfterLimit) * 1_000 >= Model.Policy.StartWithinMs ? waiting : [];
        Assert.All(doomed, job => Assert.False(job.IsUnfinished, $"{job} has missed its deadline"));
    }

    /// <summary>Each round of the leader falls between the end of a job and the next lease, when the queue is below its limits.</summary>
    private void Work(ModelLeader leader)
    {
        world.Note($"a worker keeps the queue at its limit, with commits of {leader.CommitMs} ms");
        ModelWorker worker = world.Workers[0];
        for (int left = world.Random.Next(1, 10); left > 0; left--)
        {
            // The worker asks for more jobs than any limit allows.
            bool hasLeased = worker.Lease(max: 10) && worker.Held.Length > 0;
            _isAtLimit = hasLeased && (Model.Policy.StartsEveryMs > 0 || Model.RunningCount == Model.MaxRunning);
            Array.ForEach([.. worker.Held.Where(job => !job.AwaitsLetter)], worker.Acknowledge);
            families.Follow();
            Model.CountWait(1_000);
            leader.Run(afterMs: 1_000);
        }
    }

    private bool WouldLease()
    {
        world.Workers[0].EnsureMember();
        string member = world.Broker.Groups.DescribeGroup(ModelWorld.Queue)!.Members[0].Member.Name;
        var poll = new ExchangeJobs(ModelWorld.Queue, member, LogIndex.Zero, LogIndex.Zero) { Max = 1 };
        QueueOutlook outlook = world.Broker.Jobs.Foresee(poll, world.Node.Clocks.Timestamp, out _)!;
        return new QueueDispatcher(world.Broker).TryBegin(poll, outlook, isRepeated: true, random: 0) is not null;
    }

    /// <summary>The queue learns of a replayed job's delay only when it reads the job, so its deadline starts then.</summary>
    private static bool IsUnreadDelay(ModelJob job) => job is { Turn: null, HeaderDueUs: not null, WokeUnderDeadline: false };

    private void Follow(EnforceDeadline? command, ApplyOutcome outcome)
    {
        if (command is null)
        {
            // A job that dies again first tries the id of its earlier letter.
            if (!outcome[0].Duplicate)
            {
                Model.Letters.Add(world.PositionOf(ModelWorld.DeadTopic, outcome[0]), world.Node.WallUs);
            }

            return;
        }

        _waitedMs += command.WaitedMs ?? 0;
        Assert.False(_isAtLimit && command.WaitedMs > 0, "time counts although the queue is at its limit");
        if (command.Scan is not null)
        {
            Model.NoteScan();
        }

        world.Workers[0].FollowHolds(countsMayLag: false);
        foreach (ModelJob job in command.Overdue.Select(id => Model.Jobs[id]).Where(job => !job.IsHeld))
        {
            Assert.True(job.WaitedMs >= Model.Policy.StartWithinMs, $"{job} is overdue after only {job.WaitedMs} ms");
            (job.HasFailedForGood, job.MustRun) = (true, false);
        }

        foreach ((JobId id, JobId? letter) in command.Dead)
        {
            world.Note($"{Model.Jobs[id]} has missed its deadline");
            Model.Bury(Model.Jobs[id], letter);
        }

        families.Follow();
    }
}
