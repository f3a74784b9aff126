using System.Runtime.CompilerServices;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Orders the retries of one command. Follow-ups come last, the innermost first, because one that is retried before the jobs that
/// it waits for would start at once, and report them as dead.
/// </summary>
internal sealed class RetryOrder
{
    /// <summary>Each run costs a request.</summary>
    private const int CheckedRunsMax = 100;

    private readonly List<QueueJob> _followUps = [];

    /// <summary>Lists pages in this order, for a caller that retries each before it reads the next. No page is empty.</summary>
    /// <param name="client">The client.</param>
    /// <param name="pages">The jobs. Each page has those of one queue.</param>
    /// <param name="formatRetry">See <see cref="FindWarningsAsync"/>; null if no warnings are wanted.</param>
    /// <param name="warn">Receives the warnings.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    public static async IAsyncEnumerable<IReadOnlyList<QueueJob>> ApplyAsync(
        WiberClient client, IAsyncEnumerable<IReadOnlyList<QueueJob>> pages, Func<string, string>? formatRetry,
            Action<string> warn,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var order = new RetryOrder();
        await foreach (IReadOnlyList<QueueJob> page in pages.ConfigureAwait(false))
        {
            if (order.DeferFollowUps(page) is [_, ..] jobs)
            {
                yield return jobs;
            }
        }

        foreach (string warning in
            formatRetry is null
                ? [] : await order.FindWarningsAsync(client, formatRetry, cancellationToken).ConfigureAwait(false))
        {
            warn(warning);
        }

        foreach (QueueJob[] jobs in order.ListFollowUps())
        {
            yield return jobs;
        }
    }

    /// <summary>Keeps the follow-ups, and returns the other jobs.</summary>
    public QueueJob[] DeferFollowUps(IReadOnlyList<QueueJob> jobs)
    {
        _followUps.AddRange(jobs.Where(job => job.FollowUpLevel is not null));
        return [.. jobs.Where(job => job.FollowUpLevel is null)];
    }

    /// <summary>Lists the deferred jobs. Each list has the jobs of one queue.</summary>
    public IEnumerable<QueueJob[]> ListFollowUps() => _followUps.DistinctBy(IdentityOf)
        .GroupBy(job => (job.FollowUpLevel, job.Queue)).OrderByDescending(group => group.Key.FollowUpLevel)
        .SelectMany(group => group.Chunk(WiberClient.JobsPerRequest));

    /// <summary>Returns a warning for each run whose follow-up is about to be retried while other jobs stay dead.</summary>
    /// <param name="client">The client.</param>
    /// <param name="formatRetry">Returns the front end's command that retries a whole run.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    public async Task<IReadOnlyList<string>> FindWarningsAsync(
        WiberClient client, Func<string, string> formatRetry, CancellationToken cancellationToken)
    {
        var warnings = new List<string>();
        var deferred = _followUps.Select(IdentityOf).ToHashSet();
        foreach (string run in _followUps.Where(job => job.Status is JobStatus.Dead or JobStatus.Retrying)
            .Select(job => job.Parent).OfType<string>().Distinct().Take(CheckedRunsMax))
        {
            try
            {
                JobPage dead = await client.GetRunAsync(
                    run, JobStatus.Dead.ToName(), after: null, WiberClient.JobsPerRequest, cancellationToken).ConfigureAwait(false);
                if (dead.Run?.Dead - dead.Jobs.Count(job => deferred.Contains(IdentityOf(job))) is > 0 and var count)
                {
                    warnings.Add(TerminalText.Escape(
                        $"run {run} still has {(count == 1 ? "1 other dead job" : $"{count} other dead jobs")}, which its follow-up "
                            + $"will report; to retry a whole run in the right order, use: {formatRetry(run)}"));
                }
            }
            catch (WiberApiException error) when (error.Code is WiberErrorCodes.Forbidden or WiberErrorCodes.UnknownJob)
            {
                // A token may retry a job without the right to read its run.
            }
        }

        return warnings;
    }

    private static (string Queue, int TopicNumber, int Partition, long Offset) IdentityOf(QueueJob job) =>
        (job.Queue, job.TopicNumber, job.Partition, job.Offset);
}
