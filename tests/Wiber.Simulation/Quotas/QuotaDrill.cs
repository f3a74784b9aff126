using Wiber.Node;
using Wiber.Node.Api.Limits;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Events;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Quotas;

/// <summary>Runs a leader's admission step, publish rate and response memory on simulated time. None of them involves a peer.</summary>
internal sealed class QuotaDrill
{
    private QuotaDrill(SimulationOptions options, TextWriter? output) =>
        (Random, Mutant, Trace) = (new Random(options.Seed), options.Mutant, new Trace(Events, output));

    public EventQueue Events { get; } = new();

    public Tally Tally { get; } = new();

    public Random Random { get; }

    public Mutant Mutant { get; }

    public Trace Trace { get; }

    public long NowMs => Events.NowUs / 1_000;

    public static SimulationResult Run(SimulationOptions options, TextWriter? output)
    {
        var drill = new QuotaDrill(options, output);
        string? failure = null;
        try
        {
            new AdmissionDrill(drill).Run(options.Ticks);
            new RateDrill(drill).RunProducers();
            new RateDrill(drill).RunShortLived();
            drill.RunReaders();
        }
        catch (Exception exception) when (exception is SimulationException or InvariantException)
        {
            failure = exception.Message;
        }

        return new SimulationResult(failure, drill.Trace.Hash, drill.NowMs / 10, drill.Tally.Counts);
    }

    public void After(long delayMs, Action action) => Events.After(delayMs * 1_000, action);

    public void Pass(long ms)
    {
        long endUs = Events.NowUs + (ms * 1_000);
        while (Events.RunNext(endUs))
        {
            // Each event does its own checks.
        }
    }

    /// <summary>Two teams with many slow readers, and one with a single reader.</summary>
    private void RunReaders()
    {
        const int Limit = 256;
        const int PageMax = 8;
        var memory = new FairMemory(Limit);
        After(0, () => Read("quiet"));
        for (int i = Random.Next(100, 300); i > 0; i--)
        {
            string team = i % 3 == 0 ? "late" : "early";
            After(team == "late" ? 10_000 : 0, () => Read(team));
        }

        Pass(60_000);

        void Read(string team)
        {
            if (!memory.HasRoom(Mutant == Mutant.MemoryIgnoresOwners ? null : team))
            {
                Check.That(team != "quiet", $"slow readers have stopped another team");
                After(Random.Next(1_000, 3_000), () => Read(team));
                return;
            }

            MemoryUse page = memory.Hold(team, Random.Next(1, PageMax + 1));
            Check.That(memory.Total.Used <= (Limit * 1.5) + (3 * PageMax), $"responses hold {memory.Total.Used} of {Limit}");
            After(team == "quiet" ? 100 : Random.Next(5_000, 30_000), () =>
            {
                page.Dispose();
                After(Random.Next(500), () => Read(team));
            });
        }
    }
}
