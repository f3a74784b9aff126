namespace Wiber.Testing.Endurance;

/// <summary>Compares the findings of doctor with the faults that were injected into a cluster of three voters.</summary>
/// <remarks>
/// <para>A client runs the cluster checks of <c>wiber doctor</c> twice a second, and this class compares the
/// findings with the faults. Doctor must name the node and the symptom within 10 s, and end the warning within 2 s of the
/// recovery. A new address, a corrupt archive and a corrupt state store may go unreported if the node recovers within
/// 10 s.</para>
/// <para>The check ignores a missing leader during an election, the short-lived certificates, the quotas that the load exceeds on
/// purpose, and stalls of the machine.</para>
/// </remarks>
public sealed class DoctorChecker(EnduranceHistory history)
{
    public const long LimitMs = 10_000;

    /// <summary>The trial declares a recovery after one good sample, while a link may still be replaced.</summary>
    private const long SettleMs = 2_000;

    /// <summary>How long the trial may take to notice free space, or to fill it.</summary>
    private const long RefillMs = 500;

    private readonly Diagnosis[] _runs = [.. history[Observed.Diagnosis].Select(Diagnosis.Of).OrderBy(run => run.Ms)];
    private readonly Observation[] _stalls = [.. history[Observed.Outage].Where(each => each.Text == Observation.Stall)];

    /// <summary>The longest time for which a fault went unreported.</summary>
    public long LongestDelayMs => history[Observed.Fault].Select(MeasureDelay).DefaultIfEmpty().Max();

    public IEnumerable<string> FindMissed()
    {
        if (!history[Observed.Fault].Any(IsHeld))
        {
            yield return "no fault was held for doctor to report";
        }

        foreach (Observation fault in history[Observed.Fault])
        {
            if (MeasureDelay(fault) > LimitMs || (IsHeld(fault) && !FindReports(fault).Any()))
            {
                yield return $"doctor missed {Describe(fault)} for {MeasureDelay(fault)} ms";
            }
        }
    }

    public IEnumerable<string> FindFalseAlarms()
    {
        long lastEventMs = history[Observed.Event].Select(each => each.Ms).DefaultIfEmpty().Max();
        if (LongestGap([.. _runs.Select(run => run.EndMs), lastEventMs]) is > LimitMs and var gap)
        {
            yield return $"doctor did not run for {gap} ms";
        }

        if (_runs.All(run => FindCauses(run).Length > 0))
        {
            yield return "doctor never examined an undisturbed cluster";
        }

        foreach ((int i, Diagnosis run) in _runs.Index().Where(each => StalledMs(each.Item.Ms - SettleMs, each.Item.EndMs) == 0))
        {
            // The trial moves the leader between faults, and a new term proves that an election took place.
            bool isElection = _runs[Math.Max(i - 2, 0)].Term < _runs[Math.Min(i + 2, _runs.Length - 1)].Term;
            foreach (Alarm alarm in run.Alarms.Where(alarm => !(isElection && alarm.FitsElection) && !IsExplained(alarm, run)))
            {
                yield return $"{history.At(run.Ms)}: {alarm}";
            }
        }
    }

    /// <summary>Finds a margin that is too high, or missing. One that is too low comes with a false alarm.</summary>
    public IEnumerable<string> FindWrongMargins() =>
    [
        .. from run in _runs
           where run.Margin != (run.Alarms.Any(alarm => alarm.Check == "Margin") ? 0 : 1)
           select $"{history.At(run.Ms)}: doctor claimed a margin of {run.Margin}",
        .. from fault in history[Observed.Fault].Where(IsHeld)
           from first in FindReports(fault).Take(1)
           from run in _runs
           where run.Ms > first.Ms && run.EndMs < fault.Number && run.Margin > first.Margin && !HadSpace(fault.Client, run)
           select $"{history.At(run.Ms)}: doctor claimed a margin again during {Describe(fault)}",
    ];

    private static bool IsHeld(Observation fault) => fault.Text != nameof(Symptom.Repair);

    /// <summary>A node can free more than its reserve, for example by truncating SQLite's write-ahead log. The margin is then real.</summary>
    private bool HadSpace(string node, Diagnosis run) =>
        history[Observed.HadSpace].Any(each => each.Client == node && run.Ms - RefillMs <= each.Ms && each.Ms <= run.EndMs + RefillMs);

    private string Describe(Observation fault) => $"{fault.Text} of {fault.Client} {history.At(fault.Ms)}";

    private IEnumerable<Diagnosis> FindReports(Observation fault) =>
        _runs.Where(run => run.EndMs >= fault.Ms && run.EndMs <= fault.Number
            && run.Reports(fault.Client, Enum.Parse<Symptom>(fault.Text)));

    private long MeasureDelay(Observation fault) => LongestGap([fault.Ms, .. FindReports(fault).Select(run => run.EndMs), fault.Number]);

    private long LongestGap(long[] times) => times.Zip(times.Skip(1), (from, to) => to - from - StalledMs(from, to)).DefaultIfEmpty().Max();

    private long StalledMs(long from, long to) => _stalls.Sum(stall => Math.Max(0, Math.Min(to, stall.Number) - Math.Max(from, stall.Ms)));

    private Observation[] FindCauses(Diagnosis run) =>
        [.. history[Observed.Disturbed].Where(each => each.Ms <= run.EndMs && run.Ms <= each.Number + SettleMs)];

    /// <summary>One disturbed node explains neither an alarm about another node nor the loss of the quorum.</summary>
    private bool IsExplained(Alarm alarm, Diagnosis run) =>
        FindCauses(run)
            .Where(cause => cause.Text.Split(' ').Contains(alarm.Check)
                && (alarm.Target == Observation.Any || alarm.Concerns(cause.Client)))
            .DistinctBy(cause => cause.Client)
            .Count() >= (alarm.Has("no quorum") ? 2 : 1);
}
