namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Releases awaited jobs in their given order as they end. A job that has failed loses its turn, because its attempts can take hours.
/// </summary>
internal sealed class JobTurns
{
    private IReadOnlyList<QueueJob> _jobs = [];
    private int _turn;

    /// <summary>Returns the jobs that a poll releases.</summary>
    /// <param name="jobs">The state of all jobs.</param>
    /// <param name="polled">The indexes that the poll has read. A job is not polled again after it has ended.</param>
    public List<QueueJob> Release(IReadOnlyList<QueueJob> jobs, IEnumerable<int> polled)
    {
        _jobs = jobs;
        List<QueueJob> released = [.. polled.Where(i => i < _turn && jobs[i].HasEnded).Select(i => jobs[i])];
        for (; _turn < jobs.Count && (jobs[_turn].HasEnded || jobs[_turn].HasFailed); _turn++)
        {
            if (jobs[_turn].HasEnded)
            {
                released.Add(jobs[_turn]);
            }
        }

        return released;
    }

    /// <summary>Returns the jobs that have ended, but still wait for their turn.</summary>
    public List<QueueJob> ListUnreleased() => [.. _jobs.Skip(_turn).Where(job => job.HasEnded)];
}
