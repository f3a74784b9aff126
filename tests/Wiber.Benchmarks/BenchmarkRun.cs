using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks;

/// <summary>Measures systems, and the floor, in turns: in every round each is started, measured and ended before the next.</summary>
internal sealed class BenchmarkRun(BenchmarkOptions options, IReadOnlyList<IBenchmarkSystem> systems, Action<string> tell)
{
    private const string ColdStart = "F";
    private const string ColdStartTitle = "cold start";

    private const int WarmUpProducers = 16;
    private const int PacedProducers = 16;

    /// <summary>Servers that have just started still give memory back.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);

    private readonly ResultSet _results = new();
    private readonly HashSet<IBenchmarkSystem> _started = [];
    private int _topics;

    /// <summary>Measures.</summary>
    public async Task<ResultSet> RunAsync(CancellationToken cancellationToken)
    {
        var all = new List<(string Name, Func<Task> MeasureAsync)>(
            systems.Select(system => (system.Name, (Func<Task>)(() => MeasureAsync(system, cancellationToken)))));
        if (options.HasFloor && FloorWorkloads().Any())
        {
            all.Add((SystemNames.Floor, () => MeasureFloorAsync(cancellationToken)));
        }

        for (int round = 0; round < options.Rounds; round++)
        {
            for (int turn = 0; turn < all.Count; turn++)
            {
                // Another one is first in every round.
                (string name, Func<Task> measureAsync) = all[(turn + round) % all.Count];
                tell($"round {round + 1} of {options.Rounds}: {name}");
                try
                {
                    await measureAsync();
                }
                catch (Exception error) when (!cancellationToken.IsCancellationRequested)
                {
                    // Each client has exceptions of its own, and the others can still be measured.
                    _results.AddFailure(name, error.Message);
                    tell($"  failed: {error.Message}");
                    ReportFailures(name);
                }
            }
        }

        return _results;
    }

    private async Task MeasureAsync(IBenchmarkSystem system, CancellationToken cancellationToken)
    {
        bool hasColdStart = options.Workloads.Contains(ColdStart) && system.Measures(ColdStart);
        if (hasColdStart && _started.Add(system))
        {
            // What the load generator does for the first time is not part of a start of servers.
            await TemporaryCluster.UseAsync(system, options.PayloadBytes[0], (_, _) => Task.CompletedTask, cancellationToken);
        }

        await TemporaryCluster.UseAsync(
            system,
            options.PayloadBytes[0],
            async (cluster, coldStart) =>
            {
                if (hasColdStart)
                {
                    await Task.Delay(Settling, cancellationToken);
                    var measured = new Measurement { Times = [coldStart], Usage = new UsageMeter(cluster.ServerPids).Read() };
                    Add(system.Name, ColdStart, ColdStartTitle, 0, measured);
                }

                await cluster.ReviveAsync(cancellationToken);
                await WarmUpAsync(system, cluster, cancellationToken);
                ReportFailures("warm-up");
                foreach (IWorkload workload in Workloads().Where(
                    each => system.Measures(each.Letter) && (each.Variant is null || system.Name == SystemNames.Wiber)))
                {
                    await using IBenchmarkTopic topic = await cluster.CreateTopicAsync(NextTopic(), cancellationToken);
                    Measurement measured = await workload.RunAsync(cluster, topic, cancellationToken);
                    Add(workload.Variant is { } variant ? SystemNames.Variant(variant) : system.Name, workload, measured);
                }
            },
            cancellationToken);
    }

    private Task MeasureFloorAsync(CancellationToken cancellationToken) => TemporaryCluster.UseFloorAsync(
        async floor =>
        {
            await floor.MeasureAsync(WarmUpProducers, options.PayloadBytes[0], options.WarmUp, rate: null, cancellationToken);
            foreach (IWorkload workload in FloorWorkloads())
            {
                Measurement measured = await (workload is ProducersWorkload { Producers: var producers }
                    ? floor.MeasureAsync(producers, workload.PayloadBytes, options.Duration, rate: null, cancellationToken)
                    : floor.MeasureAsync(PacedProducers, workload.PayloadBytes, options.LongDuration, options.Rate, cancellationToken));
                Add(SystemNames.Floor, workload, measured);
            }
        },
        cancellationToken);

    /// <summary>Servers that compile while they run, and those that grow into their memory, are measured when they are at it.</summary>
    private async Task WarmUpAsync(IBenchmarkSystem system, IBenchmarkCluster cluster, CancellationToken cancellationToken)
    {
        if (system.JitTime > TimeSpan.Zero)
        {
            await LoadAsync(new ProducersWorkload("warm up", WarmUpProducers, options.PayloadBytes[0], system.JitTime));
        }

        // Repeating the pipeline would store gigabytes, and leave the first round with more background work than the others.
        await JitWarmUp.RepeatAsync(
            () => LoadAsync(new ProducersWorkload("warm up", WarmUpProducers, options.PayloadBytes[0], options.WarmUp)), options.JitTimeout);
        await LoadAsync(new PipelineWorkload(options.PayloadBytes[0], options.WarmUp));

        async Task LoadAsync(IWorkload workload)
        {
            await using IBenchmarkTopic topic = await cluster.CreateTopicAsync(NextTopic(), cancellationToken);
            await workload.RunAsync(cluster, topic, cancellationToken);
        }
    }

    private IEnumerable<IWorkload> Workloads()
    {
        IEnumerable<IWorkload> all =
        [
            .. options.PayloadBytes.SelectMany(bytes => (IWorkload[])
            [
                new ProducersWorkload("A", 1, bytes, options.Duration),
                new ProducersWorkload("B", 64, bytes, options.Duration),
                new PipelineWorkload(bytes, options.Duration),
                new ReadBackWorkload(bytes, options.ReadBackMessages, options.FillMax),
            ]),
            .. QueueWorkload.Create(options.Jobs, options.Duration),
            new HandlerLatencyWorkload(options.PayloadBytes[0], options.Rate, options.LongDuration, options.JitTimeout),
            new LeaderKillWorkload(options.PayloadBytes[0], options.Kills, options.LongDuration),
        ];
        return all.Where(workload => options.Workloads.Contains(workload.Letter));
    }

    private IEnumerable<IWorkload> FloorWorkloads() => Workloads().Where(each => each is ProducersWorkload or HandlerLatencyWorkload);

    private void Add(string system, IWorkload workload, Measurement measured) =>
        Add(system, workload.Letter, workload.Title, workload.PayloadBytes, measured);

    private void Add(string system, string letter, string title, int payloadBytes, Measurement measured)
    {
        _results.Add(new WorkloadKey(letter, payloadBytes, title), system, measured);
        tell($"  {ResultText.Line(letter, payloadBytes, measured)}");
        ReportFailures(letter);
    }

    private void ReportFailures(string phase)
    {
        foreach (string failure in PublishFailures.Take())
        {
            tell($"    {phase}: {failure}");
        }
    }

    private string NextTopic() => $"bench{_topics++}";
}
