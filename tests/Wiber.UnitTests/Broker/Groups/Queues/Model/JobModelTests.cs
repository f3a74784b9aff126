using System.Globalization;
using Xunit.Sdk;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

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
                throw new XunitException($"{SeedVariable}={seed} failed after these operations:\n{string.Join('\n', world.History)}", failure);
            }
        }
    }
}
