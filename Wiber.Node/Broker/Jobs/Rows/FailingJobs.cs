using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Jobs.Rows;

/// <summary>Indexes the jobs in memory that keep failing, so that a status request scans no jobs.</summary>
internal sealed class FailingJobs
{
    /// <summary>Failed attempts or crashes. Fewer are the transient errors that retries are for.</summary>
    public const int FailuresMin = 3;

    private readonly SortedSet<(long TimeUs, JobId Id)> _byFailure = new(JobId.ByTime);

    public int Count => _byFailure.Count;

    /// <summary>The job that failed last, or null.</summary>
    public JobId? Latest => Count > 0 ? _byFailure.Max.Id : null;

    /// <summary>Adds a job's state for a positive sign, and removes it for a negative one.</summary>
    public void Tally(JobId id, in JobState state, int sign)
    {
        if (KeepsFailing(state))
        {
            _ = sign > 0 ? _byFailure.Add((state.Details.FailedUs, id)) : _byFailure.Remove((state.Details.FailedUs, id));
        }
    }

    /// <summary>A job whose dead letter is rejected has no further attempts, but cannot end.</summary>
    public static bool KeepsFailing(in JobState state) =>
        state.Note is { LetterError.Length: > 0 }
        || ((state.Attempts >= FailuresMin || state.Note is { Crashes: >= FailuresMin })
            && state.Phase is not (JobPhase.Exhausted or JobPhase.Postponed or JobPhase.Cancelling));
}
