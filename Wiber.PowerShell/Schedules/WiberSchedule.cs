using System.Management.Automation;
using Wiber.PowerShell.Jobs;

namespace Wiber.PowerShell.Schedules;

/// <summary>A schedule, which publishes a message at each occurrence of a cron expression.</summary>
public sealed class WiberSchedule
{
    private readonly Schedule _schedule;

    internal WiberSchedule(Schedule schedule, string config) => (_schedule, Config) = (schedule, config);

    /// <summary>The name.</summary>
    public string Name => _schedule.Name;

    /// <summary>The cron expression.</summary>
    public string Cron => _schedule.Cron;

    /// <summary>The time zone of the cron expression.</summary>
    public string TimeZone => _schedule.TimeZone;

    /// <summary>The topic.</summary>
    public string Topic => _schedule.Topic;

    /// <summary>What is published after downtime.</summary>
    public MissedRuns Missed => _schedule.Missed;

    /// <summary>Whether occurrences are skipped while an earlier run is unfinished.</summary>
    public bool SkipIfUnfinished => _schedule.SkipIfUnfinished;

    /// <summary>The number of occurrences that were skipped for that reason.</summary>
    public long Skipped => _schedule.Skipped;

    /// <summary>Whether the schedule is paused.</summary>
    public bool Paused => _schedule.Paused;

    /// <summary>The next occurrence, or null if the schedule is paused.</summary>
    public DateTimeOffset? NextRun => _schedule.NextRun;

    /// <summary>The next three occurrences in the schedule's time zone. Only creating or resuming a schedule returns them.</summary>
    public IReadOnlyList<DateTimeOffset> NextRuns => _schedule.NextRuns;

    /// <summary>The time of the last message, or null.</summary>
    public DateTimeOffset? LastRun => _schedule.LastRun;

    /// <summary>The state of the last run, including the children of its job, or null if no queue runs it.</summary>
    public WiberJobState? LastOutcome =>
        _schedule.RecentRuns is [var last, ..] && Enum.TryParse(last.State, ignoreCase: true, out WiberJobState state) ? state : null;

    /// <summary>The last ten runs with their states and counts, newest first. Get-WiberJob -Run takes their IDs.</summary>
    public IReadOnlyList<ScheduleRun> RecentRuns => [.. _schedule.RecentRuns.Select(AddTimeZone)];

    /// <summary>The token that created the schedule, or null.</summary>
    public string? Owner => _schedule.Owner;

    /// <summary>The reason why the schedule cannot publish, or null.</summary>
    public string? Error => _schedule.Error;

    /// <summary>The message as JSON, or null if the token may not read the topic.</summary>
    public string? Message => _schedule.Message?.GetRawText();

    /// <summary>The cluster, as -Config takes it: its file, or the addresses of its nodes.</summary>
    public string Config { get; }

    /// <summary>Returns the name.</summary>
    public override string ToString() => Name;

    /// <summary>A view sees only the run, so the run carries the time zone in which the view shows it.</summary>
    private ScheduleRun AddTimeZone(ScheduleRun run)
    {
        bool isKnown = TimeZoneInfo.TryFindSystemTimeZoneById(TimeZone, out _);
        PSObject.AsPSObject(run).Properties.Add(new PSNoteProperty(nameof(TimeZone), isKnown ? TimeZone : "UTC"));
        return run;
    }
}
