using System.Globalization;
using Wiber.Fixtures;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;
using Xunit.Sdk;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Applies the same random operations to a real broker and to <see cref="ModelQueue"/>, and compares them after each.</summary>
public sealed class JobModelTests
{
    /// <summary>Runs only this seed.</summary>
    private const string SeedVariable = "WIBER_JOB_SEED";

    private const int Seeds = 60;

    /// <summary>One seed in this many uses the real state store, which is slower.</summary>
    private const int SeedsPerSqlite = 5;

    [Fact]
    public void A_queue_knows_each_of_its_jobs_after_every_operation()
    {
        IEnumerable<int> seeds = Environment.GetEnvironmentVariable(SeedVariable) is { Length: > 0 } only
            ? [int.Parse(only, CultureInfo.InvariantCulture)]
            : Enumerable.Range(1, SeededSearch.Scale(Seeds));
        foreach (int seed in seeds)
        {
            using var world = new ModelWorld(seed, usesSqlite: seed % SeedsPerSqlite == 0);
            try
            {
                new ModelRun(world).Run();
            }
            catch (Exception failure)
            {
                throw new XunitException(
                    $"{SeedVariable}={seed} failed after these operations:\n{string.Join('\n', world.History)}", failure);
            }
        }
    }

    /// <summary>Random operations rarely reach this order.</summary>
    [Fact]
    public void A_job_that_dies_again_stays_dead_when_the_scan_reaches_its_cancelled_copy()
    {
        using var world = new ModelWorld(seed: 1, usesSqlite: false);
        (ModelUser user, ModelWorker worker) = (new(world), world.Workers[0]);
        world.Node.Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        new ModelOperator(world).CreateQueue(isDeclared: true);
        ModelJob job = Start("dies twice");
        worker.Lease(max: 1);
        Die();
        user.Retry();
        worker.Lease(max: 1);
        Start("keeps the copy past the scan offset");
        user.SendBackAgain();
        Die();

        while (worker.Lease(max: 1))
        {
            Array.ForEach(worker.Held, worker.Acknowledge);
        }

        Assert.Equal([JobStatus.Dead, JobStatus.Done, JobStatus.Cancelled], world.Model.Current.Select(each => each.State));
        new ModelComparer(world).Compare();

        ModelJob Start(string payload)
        {
            JobId position = world.Publish(ModelWorld.Topic, 0, new TestMessage(payload));
            world.Model.Start(position, new TestMessage(payload), dueUs: null, isDuplicate: false);
            return world.Model.Jobs[position];
        }

        void Die()
        {
            worker.Fail(job, isPermanent: true);
            worker.StoreLetter(job);
        }
    }
}
