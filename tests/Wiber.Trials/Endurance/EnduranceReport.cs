using Wiber.Testing;
using Wiber.Testing.Endurance;

namespace Wiber.Trials.Endurance;

/// <summary>Checks the records in a trial's folder, plots them, and prints the verdicts.</summary>
internal static class EnduranceReport
{
    private const int FindingsShown = 10;

    /// <summary>Returns the exit code.</summary>
    public static int Write(string folder)
    {
        var history = new EnduranceHistory(Observation.Load(Recorder.FolderIn(folder)));
        ClientPause[] pauses = [.. new PauseChecker(history).Measure()];
        string plot = Path.Combine(folder, "endurance.svg");
        File.WriteAllText(plot, new EndurancePlot(history).Draw(pauses));

        int Count(Observed kind) => history[kind].Count();
        string Longest(bool ofKafka) =>
            pauses.Where(each => each.IsOfKafkaClient == ofKafka).DefaultIfEmpty().MaxBy(each => each.Ms) is { Ms: > 0 } longest
                ? $"{longest.Ms:N0} ms, {longest.Client} until {(longest.EndMs - history.BeganMs) / 1000} s, after "
                    + history[Observed.Event].LastOrDefault(each => each.Ms < longest.EndMs - (longest.Ms / 2)).Text
                : "none";
        var growth = new GrowthChecker(history);
        string Thirds(Observed kind) =>
            string.Join(", ", growth.SplitIntoThirds(kind).Select(third => $"{third.Median():0.0} ({third.Max():0.0})"));
        int transactions = history[Observed.Transaction].DistinctBy(each => each.Number).Count();
        long doctorDelayMs = new DoctorChecker(history).LongestDelayMs;
        long[] outages =
            [.. history[Observed.Outage].Where(each => each.Client == Observation.Any).Select(each => each.Number - each.Ms)];
        Console.WriteLine($"""
            {Count(Observed.Event)} events; {Count(Observed.Acked):N0} messages acknowledged, {Count(Observed.Read):N0} read
            {Count(Observed.Done):N0} jobs run; {transactions:N0} transactions; {Count(Observed.Occurrence):N0} occurrences of the schedule
            teams at their quotas: {Count(Observed.Admitted):N0} messages admitted, {Count(Observed.Rejected):N0} rejected
            RSS of {GrowthChecker.LongLivedHost} by thirds, median (peak): {Thirds(Observed.Memory)} MiB
            PSS of {GrowthChecker.LongLivedHost} by thirds, median (peak): {Thirds(Observed.ProportionalMemory)} MiB
            its anonymous memory by thirds, median (peak): {Thirds(Observed.AnonymousMemory)} MiB
            longest pause: {Longest(ofKafka: false)}; of Kafka clients: {Longest(ofKafka: true)}
            excused for all clients: {outages.Sum() / 1000:N0} s in {outages.Length} outages and stalls of the machine
            doctor: {Count(Observed.Diagnosis)} runs, {Count(Observed.Fault)} faults, none unreported for over {doctorDelayMs:N0} ms
            plot: {plot}
            """);
        if (!growth.JudgesGrowth)
        {
            Console.WriteLine($"skipped: the check for growth, which needs {GrowthChecker.ShortestRun.TotalMinutes} minutes");
        }

        IReadOnlyList<EnduranceVerdict> verdicts = EnduranceChecker.Check(history);
        foreach ((string check, IReadOnlyList<string> findings) in verdicts)
        {
            Console.WriteLine(findings.Count == 0 ? $"ok      {check}" : $"FAILED  {check}: {findings.Count} findings");
            Console.Write(string.Concat(findings.Take(FindingsShown).Select(finding => $"          {finding}\n")));
        }

        int failed = verdicts.Count(verdict => verdict.Findings.Count > 0);
        Console.WriteLine($"{verdicts.Count - failed} passed, {failed} failed");
        return failed == 0 ? 0 : 1;
    }
}
