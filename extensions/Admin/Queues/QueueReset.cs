using Wiber.Client;

namespace Wiber.Admin.Queues;

/// <summary>Resets a group for the CLI and the module, and reports the effects on a queue that its new offsets do not show.</summary>
internal static class QueueReset
{
    /// <summary>Returns the group after the reset, and a warning or null.</summary>
    public static async Task<(GroupDescription Group, string? Warning)> RunAsync(
        WiberClient client, string group, GroupReset reset, CancellationToken cancellationToken)
    {
        GroupDescription? before = await TryDescribeAsync(client, group, cancellationToken).ConfigureAwait(false);
        GroupDescription after = await client.ResetGroupAsync(group, reset, cancellationToken).ConfigureAwait(false);
        if (after.Jobs is not { } jobs)
        {
            return (after, null);
        }

        long skipped = jobs.Cancelled - (before?.Jobs ?? jobs).Cancelled;
        string?[] effects =
        [
            skipped > 0 ? $"{Count(skipped, "skipped job counts", "skipped jobs count")} as cancelled" : null,
            jobs.Dead > 0 ? $"{Count(jobs.Dead, "job stays", "jobs stay")} dead" : null,
            jobs.Postponed > 0 ? $"{Count(jobs.Postponed, "postponed job keeps its", "postponed jobs keep their")} due time" : null,
            jobs.Cancelled > 0 && skipped <= 0 && reset.To != "latest"
                ? $"{Count(jobs.Cancelled, "job stays", "jobs stay")} cancelled"
                : null,
        ];
        return (after, string.Join("; ", effects.OfType<string>()) is [_, ..] text ? $"queue {group} is reset, but {text}" : null);
    }

    private static string Count(long count, string singular, string plural) => $"{count} {(count == 1 ? singular : plural)}";

    /// <summary>A reset can create its group, and must not fail for the sake of its warning.</summary>
    private static async Task<GroupDescription?> TryDescribeAsync(WiberClient client, string group, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetGroupAsync(group, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (!error.IsTransient)
        {
            return null;
        }
    }
}
