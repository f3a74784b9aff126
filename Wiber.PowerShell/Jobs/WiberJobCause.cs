using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Jobs;

/// <summary>
/// The failed jobs of a queue whose errors differ only in values. Pipe it to Get-WiberJob, Restart-WiberJob or Stop-WiberJob to
/// select exactly the jobs that were counted.
/// </summary>
public sealed class WiberJobCause
{
    private readonly JobCause _cause;

    internal WiberJobCause(JobCause cause, JobFilter counted, string config) =>
        (_cause, Filter, Config) = (cause, counted with { Cause = cause.Id, AsOf = cause.AsOf }, config);

    /// <summary>The number of jobs.</summary>
    public long Jobs => _cause.Count;

    /// <summary>The queue.</summary>
    public string Queue => _cause.Queue;

    /// <summary>The ID of the cause, as -Cause takes it.</summary>
    public string Cause => _cause.Id;

    /// <summary>The error as one line, with an ellipsis for each value that differs between the jobs.</summary>
    public string Text => TerminalText.Escape(_cause.Text);

    /// <summary>The file and line that raised the error, or null.</summary>
    public string? Location => _cause.Location is { } location ? TerminalText.Escape(location) : null;

    /// <summary>The earliest of the jobs' last failures.</summary>
    public DateTimeOffset? FirstFailedAt => _cause.FirstFailedAt;

    /// <summary>The latest failure.</summary>
    public DateTimeOffset? LastFailedAt => _cause.LastFailedAt;

    /// <summary>An example: the name of the job that failed last.</summary>
    public string? Job => _cause.Job;

    /// <summary>The whole error of that job.</summary>
    public string Error =>
        string.Join('\n', (_cause.Error ?? "").Split('\n').Select(line => TerminalText.Escape(line.TrimEnd('\r'))));

    /// <summary>The cluster, as -Config takes it.</summary>
    public string Config { get; }

    internal JobFilter Filter { get; }

    /// <summary>Returns the count and the text, as in "1200 × the database is offline".</summary>
    public override string ToString() => TerminalText.Escape(_cause.ToString());
}
