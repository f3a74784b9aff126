using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>
/// Lets a leader watch the queue for some seconds. All other time in a run is like an outage, and must not count toward a deadline.
/// </summary>
internal sealed class ModelDeadlines(ModelWorld world, ModelFamilies families)
{
    private ModelQueue Model => world.Model;

    public void Watch()
    {
        int seconds = world.Random.Next(1, 8);
        world.Note($"a leader watches for {seconds} s");
        ModelJob[] doomed = Model is { Policy: { StartWithinMs: > 0, StartsEveryMs: 0 }, IsPaused: false, RunningCount: 0 }
            && seconds * 1_000 >= Model.Policy.StartWithinMs
                ? [.. Model.Current.Where(job => Model.CanRun(job) && job.Removal is null && !job.First.IsFollowUp && !IsUnreadDelay(job))]
                : [];
        var leader = new ModelLeader(world.Node) { Applied = Follow };
        leader.Run(afterMs: 0);
        for (int i = 0; i < seconds; i++)
        {
            Model.CountWait(1_000);
            leader.Run(afterMs: 1_000);
        }

        Assert.All(doomed, job => Assert.False(job.IsUnfinished, $"{job} has missed its deadline"));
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
