using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Reports each error that prolongs a wait once. The wait's result has those of the jobs that have ended.</summary>
internal sealed class FailedAttempts(Action<string>? report)
{
    private const int ReportedMax = 100;

    private readonly HashSet<string> _reported = [];

    public void Report(IEnumerable<QueueJob> jobs)
    {
        foreach (QueueJob job in jobs)
        {
            // Until its dead letter is stored, a job that has failed for good is still running, or still waiting after its deadline.
            bool isExhausted = (job.Status == JobStatus.Running && job.FailedAt > job.Since)
                || job.LastError?.StartsWith("missed its deadline: ", StringComparison.Ordinal) is true;

            // The output often has times or counters, so only the reason makes an error new.
            if (job is { HasEnded: false, LastError: { } error } && !isExhausted
                && _reported.Count < ReportedMax
                && _reported.Add(error.Split('\n', 2)[0]))
            {
                string limit = _reported.Count == ReportedMax ? "; list the jobs to see further errors" : "";
                string summary = JobError.Summarize(error, charsMax: 400);
                report?.Invoke(TerminalText.Escape($"job {JobNames.Of(job)} failed, and is retried: {summary}{limit}"));
            }
        }
    }
}
