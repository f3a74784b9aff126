using Wiber.Client;

namespace Wiber.Admin.Mirroring;

/// <summary>
/// Copies the policy of a queue with a rate limit or a deadline to start. A queue accepts no offsets, so the copy is deleted
/// and declared again when they or the policy change, as long as it has never run a job.
/// </summary>
internal sealed class StartLimitMirror(MirrorContext context, PatientCalls calls)
{
    /// <summary>Whether the target is a Wiber cluster, and the queue has a policy that must move with it.</summary>
    public bool Applies(GroupDescription source) => !context.Target.IsKafka && LimitsOf(source) is not (null, null);

    /// <summary>Returns a text if the target's queue has another rate limit or deadline; otherwise null.</summary>
    public string? FindDifference(GroupDescription source, GroupDescription? target) =>
        !context.Target.IsKafka && source.Jobs?.Policy is not null && LimitsOf(source) != LimitsOf(target)
            ? $"queue {source.Group} has another rate limit or deadline to start on the target; mirror the groups, or set it there"
            : null;

    /// <summary>Commits the offsets with <paramref name="commit"/>, declares the queue, and returns whether it has those offsets.</summary>
    public async Task<bool> CopyAsync(
        GroupDescription source, GroupDescription? target, bool hasMoved, Func<Task<bool>> commit, CancellationToken token)
    {
        (WiberClient client, string queue) = (context.Target.Client, source.Group);
        if (target?.Jobs is { Policy: not null } jobs)
        {
            bool hasOtherPolicy = CopyOf(target) != CopyOf(source);
            if (!hasMoved && !hasOtherPolicy)
            {
                return true;
            }

            if (jobs is not { Done: 0, Dead: 0, Cancelled: 0, Running: 0, Retrying: 0 })
            {
                context.Warn($"queue {queue} has run jobs on the target, so its offsets and its policy are not copied");
                return !hasMoved;
            }

            if (hasOtherPolicy)
            {
                context.Warn($"queue {queue} had another policy on the target, which is replaced; change it there after the cutover");
            }

            await calls.RunAsync(DeleteAsync, token).ConfigureAwait(false);
        }

        if (!await commit().ConfigureAwait(false))
        {
            return false;
        }

        // The target has no workers before the cutover, so the deadline would end the copied jobs.
        bool hasDeadline = CopyOf(source).StartWithinMs is not null;
        if (hasDeadline || target is { Paused: true })
        {
            await calls.RunAsync(() => client.PauseGroupAsync(queue, token), token).ConfigureAwait(false);
        }

        if (hasDeadline)
        {
            context.Warn($"queue {queue} has a deadline to start, so it is paused on the target; resume it there when you move its workers");
        }

        await calls.RunAsync(() => client.DeclareQueueAsync(queue, CopyOf(source), runExisting: false, replace: false, token), token)
            .ConfigureAwait(false);
        return true;

        async Task<bool> DeleteAsync()
        {
            await client.DeleteGroupAsync(queue, token).ConfigureAwait(false);
            return true;
        }
    }

    private static (string?, long?) LimitsOf(GroupDescription? queue) => (queue?.Jobs?.Policy?.RateLimit, queue?.Jobs?.Policy?.StartWithinMs);

    /// <summary>The retention is a setting of the topic, which the mirror has copied or compared.</summary>
    private static QueuePolicy CopyOf(GroupDescription queue) => queue.Jobs!.Policy! with { RetentionMs = null };
}
