namespace Wiber.Client.Api.Groups;

/// <summary>
/// Selects the jobs of a queue that meet all conditions. Without any condition, it selects the unfinished jobs.
/// </summary>
public readonly record struct JobFilter
{
    /// <summary>Gets a <see cref="QueueJob.State"/>, or null.</summary>
    public string? State { get; init; }

    /// <summary>Gets the message key, or null.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the message ID, or null.</summary>
    public string? Id { get; init; }

    /// <summary>
    /// Gets a <see cref="RunSummary.Id"/>, or a schedule's name for its latest run. It selects the jobs of that run, and those
    /// whose IDs consist of the ID of a schedule's run, a slash and any text.
    /// </summary>
    public string? Run { get; init; }

    /// <summary>Gets a time that selects the jobs that were published or have failed since then, or null.</summary>
    public DateTimeOffset? Since { get; init; }

    /// <summary>Gets a time that selects the jobs that were published before it, or null.</summary>
    public DateTimeOffset? Until { get; init; }

    /// <summary>
    /// Gets a text that selects the dead and retrying jobs whose error contains it, or null. Case is ignored, as are the call stack
    /// and the output. An ellipsis stands for any characters.
    /// </summary>
    public string? Error { get; init; }

    /// <summary>Gets a <see cref="JobCause.Id"/> that selects the dead and retrying jobs with that cause, or null.</summary>
    public string? Cause { get; init; }

    /// <summary>Gets a <see cref="JobCause.AsOf"/> that selects the dead and retrying jobs that had failed by then, or null.</summary>
    public long? AsOf { get; init; }

    internal bool SelectsFailures => Error is not null || Cause is not null || AsOf is not null;
}
