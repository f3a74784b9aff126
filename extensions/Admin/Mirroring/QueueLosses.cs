namespace Wiber.Admin.Mirroring;

/// <summary>Finds the jobs that a target would forget or run wrongly, because a mirror copies only a queue's offsets.</summary>
internal static class QueueLosses
{
    /// <summary>Returns the problems with their remedies, or null. The text has no counts, so a running mirror reports it once.</summary>
    public static string? Describe(GroupDescription queue)
    {
        if (queue.Jobs is not { } jobs)
        {
            return null;
        }

        long afterOffsets = queue.Partitions.Sum(each => (each.EndOffset - each.Offset) ?? each.Lag);
        (bool Applies, string Text)[] losses =
        [
            (jobs.Dead > 0, "dead jobs, which the target would forget"),
            (jobs.Running + jobs.Retrying > 0, "running or retrying jobs, which would run at once and lose their attempts"),
            (jobs.Postponed > 0, "postponed or delayed jobs, which would not keep their time"),
            (afterOffsets > jobs.Waiting + jobs.Running + jobs.Retrying,
                "finished jobs after its oldest unfinished one, which would run again"),
        ];
        return losses.Where(each => each.Applies).Select(each => each.Text).ToArray() is [_, ..] found
            ? $"queue {queue.Group} has {string.Join(", and ", found)}. Drain the queue on the source and retry or cancel its dead jobs, "
                + "or move the cluster with backup and restore, which keeps every job"
            : null;
    }
}
