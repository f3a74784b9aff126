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
}
