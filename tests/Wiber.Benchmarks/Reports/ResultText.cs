using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Workloads;

namespace Wiber.Benchmarks.Reports;

/// <summary>Writes what was measured: a line for each measurement, and a table for each workload.</summary>
internal static class ResultText
{
    /// <summary>What the others are compared with.</summary>
    private const string Reference = SystemNames.Wiber;

    private const double Megabyte = 1e6;

    /// <summary>A measurement in a line.</summary>
    public static string Line(string letter, int payloadBytes, Measurement measured)
    {
        var figures = new Figures([measured]);
        string failed = measured.FailedCount > 0 ? $", {measured.FailedCount} not acknowledged" : "";
        string lost = measured.LostCount > 0 ? $", {measured.LostCount} LOST" : "";
        string what = figures.Times.Count > 0
            ? string.Join(", ", figures.Times.Select(time => $"{TextTable.Number(time.TotalMilliseconds)} ms"))
            : $"{payloadBytes} bytes: {TextTable.Number(figures.MessagesPerSecond)} msg/s, p50 {Percentile(figures, 0.5)} ms, "
                + $"p99 {Percentile(figures, 0.99)} ms, max {Percentile(figures, 1)} ms, cpu {TextTable.Number(figures.CpuPerMillion)}, "
                + $"{TextTable.Number(figures.FlushesPerMessage)} flushes/msg";
        return $"{letter} {what}{failed}{lost}";
    }

    /// <summary>One table for each workload.</summary>
    public static IEnumerable<(string Heading, IEnumerable<string> Table)> Tables(ResultSet results) => results.Workloads
        .GroupBy(workload => $"{workload.Letter}: {workload.Title}")
        .Select(sizes => (sizes.Key, Table(results, sizes)));

    /// <summary>The table of a workload, with all sizes of payloads.</summary>
    private static IEnumerable<string> Table(ResultSet results, IEnumerable<WorkloadKey> sizes)
    {
        var rows = sizes.SelectMany(workload =>
        {
            IReadOnlyDictionary<string, Figures> systems = results.Of(workload);
            return systems.Select(each => new Row(
                each.Key,
                workload.PayloadBytes,
                each.Value,
                systems.GetValueOrDefault(
                    each.Key is SystemNames.WiberDistant or SystemNames.NatsDistant ? SystemNames.WiberDistant : Reference)));
        }).ToArray();
        return rows.Any(row => row.Figures.Times.Count > 0)
            ? TextTable.Align(
            [
                ["system", "bytes", "median ms", "spread", "worst ms", "count", "RSS MB", "PSS MB", "lost", $"{Reference} is"],
                .. rows.Select(TimesRow),
            ])
            : TextTable.Align(
            [
                [
                    "system", "bytes", "messages", "msg/s", "spread", "MB/s", "p50 ms", "p50 spread", "p99 ms", "p99 spread", "p999 ms",
                    "cpu s/M", "flushes/msg", "RSS MB", "PSS MB", "counting MB/s", "failed", "lost", $"{Reference} is",
                ],
                .. rows.Select(RateRow),
            ]);
    }

    private static string[] TimesRow(Row row) =>
    [
        row.System,
        row.Size,
        TextTable.Number(row.Figures.MedianTime.TotalMilliseconds),
        TextTable.Spread(row.Figures.Rounds.Select(round => round.MedianTime.TotalMilliseconds)),
        TextTable.Number(row.Figures.Times[^1].TotalMilliseconds),
        TextTable.Count(row.Figures.Times.Count),
        TextTable.Number(row.Figures.ResidentBytes / Megabyte),
        TextTable.Number(row.Figures.ProportionalBytes / Megabyte),
        TextTable.Count(row.Figures.LostCount),
        row.Compare(reference => row.Figures.MedianTime / reference.MedianTime),
    ];

    private static string[] RateRow(Row row) =>
    [
        row.System,
        row.Size,
        TextTable.Number(row.Figures.StoredCount),
        TextTable.Number(row.Figures.MessagesPerSecond),
        row.Figures.HasFixedRate ? TextTable.NotMeasured : TextTable.Spread(row.Figures.Rounds.Select(round => round.MessagesPerSecond)),
        TextTable.Number(row.Figures.MessagesPerSecond * row.PayloadBytes / Megabyte),
        Percentile(row.Figures, 0.5),
        LatencySpread(row.Figures, 0.5),
        Percentile(row.Figures, 0.99),
        LatencySpread(row.Figures, 0.99),
        Percentile(row.Figures, 0.999),
        TextTable.Number(row.Figures.CpuPerMillion),
        TextTable.Number(row.Figures.FlushesPerMessage),
        TextTable.Number(row.Figures.ResidentBytes / Megabyte),
        TextTable.Number(row.Figures.ProportionalBytes / Megabyte),
        TextTable.Number(row.Figures.CountedBytesPerSecond / Megabyte),
        TextTable.Count(row.Figures.FailedCount),
        TextTable.Count(row.Figures.LostCount),
        row.Compare(reference => reference.HasFixedRate
            ? row.Figures.Latencies!.Percentile(0.5) / reference.Latencies!.Percentile(0.5)
            : reference.MessagesPerSecond / row.Figures.MessagesPerSecond),
    ];

    private static string Percentile(Figures figures, double part) =>
        TextTable.Number(figures.Latencies?.Percentile(part).TotalMilliseconds);

    private static string LatencySpread(Figures figures, double part) => figures.HasFixedRate
        ? TextTable.Spread(figures.Rounds.Select(round => round.Latencies!.Percentile(part).TotalMilliseconds))
        : TextTable.NotMeasured;

    private sealed record Row(string System, int PayloadBytes, Figures Figures, Figures? Reference)
    {
        public string Size => PayloadBytes == 0 ? TextTable.NotMeasured : TextTable.Count(PayloadBytes);

        public string Compare(Func<Figures, double> ratio) =>
            Reference is null || Reference == Figures ? TextTable.NotMeasured : $"{TextTable.Number(ratio(Reference))} x as fast";
    }
}
