using Wiber.Client.Diagnostics;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>
/// The schedules whose dead runs in one queue were reported. A schedule is reported again when it fails after it had no dead run.
/// </summary>
internal sealed class ReportedSchedules
{
    private readonly Dictionary<string, (string? Run, bool HasRecovered)> _known = [];

    /// <summary>Returns the findings that need an alert, the earliest first.</summary>
    public ClusterFinding[] TakeNew(FailedSchedule[] failed)
    {
        // A new leader finds the runs again one by one, so the return of the same run is not a new failure.
        ClusterFinding[] findings =
        [
            .. failed.Where(each => !_known.TryGetValue(each.Name, out (string? Run, bool HasRecovered) known)
                || (known.HasRecovered && (each.Run is null || each.Run != known.Run))).Select(each => each.Finding).Reverse(),
        ];
        Array.ForEach(failed, each => _known[each.Name] = (each.Run, HasRecovered: false));
        return findings;
    }

    /// <summary>Notes that no other schedule has a dead run.</summary>
    public void NoteOnly(IEnumerable<FailedSchedule> failed)
    {
        foreach (string name in _known.Keys.Except(failed.Select(each => each.Name)).ToArray())
        {
            _known[name] = _known[name] with { HasRecovered = true };
        }
    }
}
