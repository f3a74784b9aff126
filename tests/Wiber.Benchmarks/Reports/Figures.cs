using Wiber.Benchmarks.Workloads;
using Wiber.Platform.Measuring;
using Wiber.Testing;

namespace Wiber.Benchmarks.Reports;

/// <summary>
/// The figures of a workload and a system over all rounds: medians, but the latencies of all rounds together. What was not
/// measured is null.
/// </summary>
internal sealed class Figures
{
    private const double Million = 1e6;

    private readonly IReadOnlyList<Measurement> _rounds;

    public Figures(IReadOnlyList<Measurement> rounds)
    {
        _rounds = rounds;
        foreach (Measurement measured in rounds.Where(each => each.Latencies is not null))
        {
            Latencies ??= new LatencyHistogram();
            Latencies.Add(measured.Latencies!);
        }

        Times = [.. rounds.SelectMany(each => each.Times).Order()];
    }

    public LatencyHistogram? Latencies { get; }

    /// <summary>Of what is done a few times, sorted.</summary>
    public IReadOnlyList<TimeSpan> Times { get; }

    public bool HasFixedRate => _rounds[0].HasFixedRate;

    public TimeSpan MedianTime => Times.Median();

    public double MessagesPerSecond => Median(each => each.MessageCount / each.Duration.TotalSeconds);

    /// <summary>Seconds of the servers' processor time for a million messages.</summary>
    public double? CpuPerMillion => MedianOrNull(each => each.Usage?.CpuSeconds / each.MessageCount * Million);

    public double? FlushesPerMessage => MedianOrNull(each => (double?)each.Usage?.FlushCount / each.MessageCount);

    public double? ResidentBytes => MedianOrNull(each => each.Usage?.ResidentBytes);

    public double? ProportionalBytes => MedianOrNull(each => each.Usage?.ProportionalBytes);

    public double? StoredCount => MedianOrNull(each => each.StoredCount);

    public double? CountedBytesPerSecond => MedianOrNull(each => each.CountedBytesPerSecond);

    public long? FailedCount => SumOrNull(each => each.FailedCount);

    public long? LostCount => SumOrNull(each => each.LostCount);

    /// <summary>The rounds, each by itself.</summary>
    public IEnumerable<Figures> Rounds => _rounds.Select(round => new Figures([round]));

    private double Median(Func<Measurement, double> figure) => _rounds.Select(figure).Median();

    private long? SumOrNull(Func<Measurement, long?> count) =>
        _rounds.All(each => count(each) is not null) ? _rounds.Sum(count) : null;

    private double? MedianOrNull(Func<Measurement, double?> figure) =>
        _rounds.All(each => figure(each) is not null) ? Median(each => figure(each)!.Value) : null;
}
