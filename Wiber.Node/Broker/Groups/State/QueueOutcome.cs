using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Groups.State;

/// <summary>The outcome of <see cref="Commands.ExchangeJobs"/>.</summary>
/// <param name="Jobs">The leased jobs, all of one topic, in log order.</param>
/// <param name="Lease">The entry that leased them, or the command's <c>ExchangeJobs.After</c> if there are none.</param>
internal sealed record QueueOutcome(IReadOnlyList<LeaseItem> Jobs, LogIndex Lease)
{
    /// <summary>Whether the only job is a suspect.</summary>
    public bool IsAlone { get; init; }

    public bool IsPaused { get; init; }

    public bool IsScanApplied { get; init; }

    /// <summary>For each reported failure, the state of its job afterward, or null if the job is finished.</summary>
    public IReadOnlyList<JobState?> Failed { get; init; } = [];

    /// <summary>Acknowledged or started jobs that are unfinished and that the member does not hold.</summary>
    public IReadOnlyList<JobId> Rejected { get; init; } = [];
}

/// <summary>A job in a lease.</summary>
/// <param name="Id">The job.</param>
/// <param name="Attempts">The number of attempts that have failed.</param>
/// <param name="Error">The reason for the last failure; null or empty if it is not known.</param>
internal readonly record struct LeaseItem(JobId Id, int Attempts, string? Error)
{
    /// <inheritdoc cref="JobNote.MustRun"/>
    public bool MustRun { get; init; }

    /// <inheritdoc cref="JobNote.IsFinal"/>
    public bool IsFinal { get; init; }
}
