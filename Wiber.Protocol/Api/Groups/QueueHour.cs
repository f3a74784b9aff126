namespace Wiber.Client.Api.Groups;

/// <summary>Represents the jobs that ended in one hour.</summary>
public sealed record QueueHour
{
    internal const int KeptCount = 30 * 24;

    /// <summary>Gets the start of the hour.</summary>
    public required DateTimeOffset Start { get; init; }

    /// <summary>Gets the number of jobs that succeeded.</summary>
    public long Done { get; init; }

    /// <summary>Gets the number of jobs that died, even if they were then retried or cancelled.</summary>
    public long Dead { get; init; }
}

/// <summary>Consecutive hours up to the current one.</summary>
internal sealed class QueueHistory
{
    public required IReadOnlyList<QueueHour> Hours { get; init; }
}
