using System.Text;
using Wiber.Protocol.Messages;

namespace Wiber.Admin.Mirroring;

/// <summary>Checks the schedules of the mirrored topics. The mirror does not copy them, because both clusters would then publish.</summary>
internal static class SourceSchedules
{
    /// <summary>Reports a reason for each schedule that still runs on the source, and warns if the target does not run its equal.</summary>
    public static async Task CheckAsync(MirrorContext context, Action<string> addReason, CancellationToken cancellationToken)
    {
        IReadOnlyList<Schedule>? copies = null;
        foreach (Schedule schedule in await ListAsync(context.Source, cancellationToken).ConfigureAwait(false))
        {
            if (context.Options.Topics.Count > 0 && !context.Options.Topics.Contains(schedule.Topic))
            {
                continue;
            }

            string name = schedule.Name;
            if (!schedule.Paused)
            {
                addReason($"schedule \"{name}\" still runs on the source; pause it there, and "
                    + (context.Target.IsKafka ? "move it to another scheduler" : "create it on the target"));
                continue;
            }

            copies ??= await ListAsync(context.Target, cancellationToken).ConfigureAwait(false);
            string? difference = copies.FirstOrDefault(each => each.Name == name) is not { } copy ? "is missing"
                : !AreEquivalent(copy, schedule) ? "has other settings"
                : copy.Paused ? "is paused"
                : null;
            if (difference is not null)
            {
                context.Warn($"schedule \"{name}\" {difference} on the target");
            }
        }
    }

    private static string Describe(Schedule schedule) =>
        $"{schedule.Cron} {schedule.TimeZone} {schedule.Topic} {schedule.Missed} {schedule.SkipIfUnfinished}";

    private static bool AreEquivalent(Schedule left, Schedule right) => Describe(left) == Describe(right)
        && JsonEquivalence.Holds(Encoding.UTF8.GetBytes($"{left.Message}"), Encoding.UTF8.GetBytes($"{right.Message}"));

    private static async Task<IReadOnlyList<Schedule>> ListAsync(MirroredCluster cluster, CancellationToken cancellationToken) =>
        cluster.IsKafka ? [] : await cluster.Client.GetSchedulesAsync(cancellationToken).ConfigureAwait(false);
}
