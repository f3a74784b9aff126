using System.Diagnostics;
using Wiber.Benchmarks.Everyday;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Benchmarks.Workloads;
using Wiber.Testing;

namespace Wiber.Benchmarks.Goals;

/// <summary>Creates the probes that measure speed. Each measurement has a new cluster, so it inherits no background work.</summary>
internal sealed class ClusterProbes(BenchmarkOptions options)
{
    public const int ColdStarts = 3;

    private readonly int _bytes = options.PayloadBytes[0];
    private int _topics;

    public Probe TailAfterBulkLoad(IBenchmarkSystem system, TimeSpan fillMax) =>
        OnCluster(system, "p99 of J after D", Probe.Time, async (cluster, token) =>
        {
            var workload = new HandlerLatencyWorkload(_bytes, options.Rate, options.AfterBulkLoadDuration, options.JitTimeout)
            {
                WarmUp = options.WarmUp,
                BeforeMeasuring = () => MeasureAsync(cluster, new ReadBackWorkload(_bytes, options.ReadBackMessages, fillMax), token),
            };
            return (await MeasureAsync(cluster, workload, token)).Latencies!.Percentile(0.99).TotalMilliseconds;
        });

    /// <summary>The two probes of a round read the same run, which the first of them starts.</summary>
    public (Probe Median, Probe Tail) HandlerLatency(IBenchmarkSystem system)
    {
        var workload = new HandlerLatencyWorkload(_bytes, options.Rate, options.LongDuration, options.JitTimeout)
        {
            WarmUp = options.WarmUp,
        };
        Dictionary<double, double> unread = [];
        return (Create(0.5, other: 0.99), Create(0.99, other: 0.5));

        Probe Create(double quantile, double other)
        {
            Probe run = OnCluster(system, $"p{quantile * 100:0} of J", Probe.Time, async (cluster, token) =>
            {
                Measurement measured = await MeasureAsync(cluster, workload, token);
                unread[other] = measured.Latencies!.Percentile(other).TotalMilliseconds;
                return measured.Latencies.Percentile(quantile).TotalMilliseconds;
            });
            return run with
            {
                MeasureAsync = token => unread.Remove(quantile, out double ms) ? Task.FromResult(ms) : run.MeasureAsync(token),
            };
        }
    }

    public Probe OneInFlight(IBenchmarkSystem system) => Producers(system, "A", 1, hasActivity: false);

    public Probe ManyProducers(IBenchmarkSystem system, bool hasActivity = false) => Producers(system, "B", 64, hasActivity);

    public Probe SendLoop(WiberSystem system)
    {
        var module = new ModuleLoad(_bytes, options.Duration, storedCount: 0);
        Probe loop = OnCluster(
            system, "loop", Probe.Rate, (cluster, token) => module.SendInLoopAsync((WiberCluster)cluster, token));
        return loop with { Obstacle = ModuleLoad.Obstacle };
    }

    public Probe Floor() => new(SystemNames.Floor, "A", Probe.Rate, async token =>
    {
        double rate = 0;
        await TemporaryCluster.UseFloorAsync(
            async floor =>
            {
                await JitWarmUp.RepeatAsync(() => floor.MeasureAsync(1, _bytes, options.WarmUp, rate: null, token), options.JitTimeout);
                rate = RateOf(await floor.MeasureAsync(1, _bytes, options.Duration, rate: null, token));
            },
            token);
        return rate;
    });

    public Probe Bench(WiberSystem system, string load) => OnCluster(
        system,
        $"bench {load}",
        Probe.Rate,
        (cluster, token) => new CliLoad(_bytes, options.Duration).BenchAsync((WiberCluster)cluster, load, token));

    public Probe ColdStart(IBenchmarkSystem system) => Of(system, "F", Probe.Time, async token =>
    {
        var times = new List<TimeSpan>();
        while (times.Count <= ColdStarts)
        {
            await TemporaryCluster.UseAsync(system, _bytes, RecordAsync, token);
        }

        // During the first start, this process may load and compile the client and TLS.
        return times.Skip(1).Median().TotalMilliseconds;

        Task RecordAsync(IBenchmarkCluster cluster, TimeSpan coldStart)
        {
            times.Add(coldStart);
            return Task.CompletedTask;
        }
    });

    private static double RateOf(Measurement measured) => measured.MessageCount / measured.Duration.TotalSeconds;

    private static Probe Of(IBenchmarkSystem system, string metric, string unit, Func<CancellationToken, Task<double>> measure) =>
        new(system.Name, metric, unit, measure) { System = system, Obstacle = system.FindObstacle() };

    private Probe Producers(IBenchmarkSystem system, string letter, int count, bool hasActivity) =>
        OnCluster(system, hasActivity ? $"{letter} under an Activity" : letter, Probe.Rate, async (cluster, token) =>
        {
            // ASP.NET Core starts such an activity for each request, even if nothing collects spans.
            using Activity? activity = hasActivity ? new Activity("request").Start() : null;
            var warmUp = new ProducersWorkload(letter, count, _bytes, options.WarmUp + system.JitTime);
            await JitWarmUp.RepeatAsync(() => RunAsync(cluster, warmUp, token), options.JitTimeout);
            return RateOf(await MeasureAsync(cluster, new ProducersWorkload(letter, count, _bytes, options.Duration), token));
        });

    private Probe OnCluster(
        IBenchmarkSystem system, string metric, string unit, Func<IBenchmarkCluster, CancellationToken, Task<double>> measure) =>
        Of(system, metric, unit, async token =>
        {
            double value = 0;
            await TemporaryCluster.UseAsync(
                system,
                _bytes,
                async (cluster, _) =>
                {
                    await cluster.ReviveAsync(token);
                    value = await measure(cluster, token);
                },
                token);
            return value;
        });

    /// <summary>Fails unless every message arrived, because a message that timed out would be missing from the latencies.</summary>
    private async Task<Measurement> MeasureAsync(IBenchmarkCluster cluster, IWorkload workload, CancellationToken cancellationToken)
    {
        Measurement measured = await RunAsync(cluster, workload, cancellationToken);
        string line = $"{ResultText.Line(workload.Letter, _bytes, measured)}, {measured.MessageCount:N0} messages";
        Console.WriteLine($"    {line}");
        return measured.LostCount > 0 || measured.FailedCount > 0 ? throw new InvalidOperationException(line) : measured;
    }

    private async Task<Measurement> RunAsync(IBenchmarkCluster cluster, IWorkload workload, CancellationToken cancellationToken)
    {
        await using IBenchmarkTopic topic = await cluster.CreateTopicAsync($"goal{_topics++}", cancellationToken);
        return await workload.RunAsync(cluster, topic, cancellationToken);
    }
}
