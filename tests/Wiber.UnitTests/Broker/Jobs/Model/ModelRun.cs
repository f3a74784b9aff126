using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Draws the operations of one seed, and compares the broker with the model after each.</summary>
internal sealed class ModelRun(ModelWorld world)
{
    private const int Steps = 250;

    private readonly ModelUser _user = new(world);
    private readonly ModelOperator _operator = new(world);
    private readonly ModelRetention _retention = new(world);
    private readonly ModelFamilies _families = new(world);
    private readonly ModelComparer _comparer = new(world);

    private ModelWorker Worker => world.Pick(world.Workers)!;

    public void Run()
    {
        world.Node.Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        _operator.CreateQueue(isDeclared: world.Chance(60));

        // Each run favors other operations, so that some collect dead jobs, some a backlog, and some little at all.
        Action[] operations = [.. ListOperations().SelectMany(each => Enumerable.Repeat(each.Run, each.Weight * world.Random.Next(1, 4)))];
        for (int step = 0; step < Steps; step++)
        {
            world.Pick(operations)!.Invoke();
            _retention.Follow();
            _families.Follow(early: world.Chance(50) ? Worker : null);
            _comparer.Compare();
        }

        Drain();
    }

    private (int Weight, Action Run)[] ListOperations() =>
    [
        (60, _user.Start),
        (25, _families.StartChildren),
        (2, _families.RemoveOldRuns),
        (50, () => Worker.Lease(world.Random.Next(1, 4))),
        (20, () => Report((worker, job) => worker.Acknowledge(job))),
        (30, () => Report((worker, job) => worker.Fail(job, isPermanent: false))),
        (8, () => Report((worker, job) => worker.Fail(job, isPermanent: true))),
        (4, () => Report((worker, job) => worker.Release(job))),
        (10, () => Report((worker, job) => worker.Postpone(job, world.Pick([1, 5_000, 200_000])))),
        (2, () => Worker.Leave(LeaveReason.Left)),
        (6, () => Worker.Leave(LeaveReason.Expired)),
        (2, Rejoin),
        (8, _user.Cancel),
        (14, _user.Retry),
        (4, _user.SendBack),
        (2, _user.SendBackAgain),
        (2, _user.DeleteLetter),
        (4, _operator.Reset),
        (2, _operator.ChangePolicy),
        (2, _operator.Pause),
        (2, _operator.Limit),
        (1, _operator.AddPartition),
        (3, _operator.DeleteMessage),
        (1, _retention.EmptyTopic),
        (1, _operator.RecreateQueue),
        (1, _operator.RecreateTopic),
        (10, _retention.Run),
        (6, new ModelDeadlines(world, _families).Watch),
        (10, () => _retention.EndDelays(_families)),
        (12, () => Wait(world.Pick([500, 3_000, 30_000]))),
        (25, world.Node.AdvanceCheckpoint),
        (3, () => Run("restart", world.Node.Restart)),
        (1, () => Run("install a snapshot", world.Node.Restore)),
        (1, _operator.Restore),
    ];

    private void Run(string name, Action action)
    {
        world.Note(name);
        action();
    }

    private void Rejoin() => Run("a worker joins again", Worker.Join);

    private void Wait(long ms) => Run($"{ms} ms pass", () => world.Node.Log.TimestampUs += ms * 1_000);

    /// <summary>Reports the result of a running job. A job without attempts left gets its letter instead.</summary>
    private void Report(Action<ModelWorker, ModelJob> report)
    {
        if (world.Pick(world.Workers.Where(each => each.Held.Length > 0)) is not { } worker)
        {
            return;
        }

        ModelJob job = world.Pick(worker.Held)!;
        if (!job.AwaitsLetter)
        {
            if (world.Chance(60))
            {
                worker.StoreRecord(job);
            }

            report(worker, job);
        }
        else if (world.Chance(85))
        {
            worker.StoreLetter(job);
        }
        else
        {
            worker.RejectLetter(job, delayMs: 10_000);
        }
    }

    /// <summary>Every unfinished job must be able to end.</summary>
    private void Drain()
    {
        Array.ForEach(world.Workers, worker => worker.Leave(LeaveReason.Left));
        while (world.Model.IsPaused)
        {
            _operator.Pause();
        }

        _operator.RemoveRateLimit();
        Wait(TimeSpan.MillisecondsPerHour);
        ModelWorker last = world.Workers[0];
        do
        {
            _families.Follow();
            _retention.EndDelays(_families);
            while (last.Lease(max: 3))
            {
                _families.Follow();
                foreach (ModelJob job in last.Held)
                {
                    last.Acknowledge(job);
                    _families.Follow();
                }
            }

            _families.Follow();
        }
        while (world.Model.Current.Any(job => job is { IsDelayed: true, IsHeld: false }));

        _retention.Follow();
        _retention.Run();
        Assert.DoesNotContain(world.Model.Current, job => job.State < JobStatus.Done);
        _comparer.Compare();
    }
}
