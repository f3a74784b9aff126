using System.Net;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;

namespace Wiber.Client.Mirroring;

/// <summary>Finds the jobs that a target would forget or run wrongly, because a mirror copies only a queue's offsets.</summary>
internal static class QueueLosses
{
    /// <summary>Returns the problems with their remedies, or null. The text has no counts, so a running mirror reports it once.</summary>
    public static async Task<string?> DescribeAsync(WiberClient source, GroupDescription queue, CancellationToken cancellationToken)
    {
        if (queue.Jobs is not { } jobs)
        {
            return null;
        }

        bool hasPostponed = jobs.Waiting > 0 && await HasPostponedAsync(source, queue.Group, cancellationToken).ConfigureAwait(false);
        long afterOffsets = queue.Partitions.Sum(each => (each.EndOffset - each.Offset) ?? each.Lag);
        (bool Applies, string Text)[] losses =
        [
            (jobs.Dead > 0, "dead jobs, which the target would forget"),
            (jobs.Running + jobs.Retrying > 0, "running or retrying jobs, which would run at once and lose their attempts"),
            (hasPostponed, "postponed or delayed jobs, which would not keep their time"),
            (afterOffsets > jobs.Waiting + jobs.Running + jobs.Retrying,
                "finished jobs after its oldest unfinished one, which would run again"),
        ];
        return losses.Where(each => each.Applies).Select(each => each.Text).ToArray() is [_, ..] found
            ? $"queue {queue.Group} has {string.Join(", and ", found)}. Drain the queue on the source and retry or cancel its dead jobs, "
                + "or move the cluster with backup and restore, which keeps every job"
            : null;
    }

    /// <summary>Nodes of 0.6.0 do not count these jobs separately.</summary>
    private static async Task<bool> HasPostponedAsync(WiberClient source, string queue, CancellationToken cancellationToken)
    {
        try
        {
            JobPage? page = null;
            do
            {
                page = await source.GetJobsAsync(queue, "postponed", after: page?.Next, limit: 1, cancellationToken: cancellationToken)
                    .ConfigureAwait(false);
            }
            while (page is { Jobs: [], Next: not null });

            return page.Jobs.Count > 0;
        }
        catch (WiberApiException error) when (error.Status == (int)HttpStatusCode.NotFound)
        {
            // The queue was just deleted, or the node is too old to list and postpone jobs.
            return false;
        }
    }
}
