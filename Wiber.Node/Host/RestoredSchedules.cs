using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Schedules;

namespace Wiber.Node.Host;

/// <summary>Names the active schedules of a backup, and pauses them on request. A restored copy would otherwise repeat their work.</summary>
internal sealed class RestoredSchedules(bool pauses)
{
    private const int NamesMax = 50;

    /// <summary>The report for the operator, or null if no schedule was active.</summary>
    public string? Warning { get; private set; }

    /// <summary>Returns the commands that the restore must append.</summary>
    public BrokerCommand[] Review(ScheduleTable schedules)
    {
        StoredSchedule[] active = [.. schedules.ToArray().Where(each => each.IsActive).OrderBy(each => each.Name, StringComparer.Ordinal)];
        string names = string.Join(", ", active.Take(NamesMax).Select(each => each.Name))
            + (active.Length > NamesMax ? $" and {active.Length - NamesMax} more" : "");
        Warning = active.Length == 0 ? null
            : pauses ? $"the restore has paused these schedules: {names}; resume each with `wiber schedule resume NAME`"
            : $"these schedules run when the cluster starts, and may make up for missed runs: {names}; "
                + "to prevent that, restore into an empty folder with --pause-schedules (-SuspendSchedules in PowerShell)";
        return pauses ? [.. active.Select(each => new PlanSchedule(each.Name, each.Version, ScheduleState.Paused, each.NextUs))] : [];
    }
}
