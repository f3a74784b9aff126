using Wiber.Client.Api;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Groups;

/// <summary>The checks and warnings for -Group and -Queue that Receive-WiberMessage and Register-WiberHandler share.</summary>
internal static class ConsumerRules
{
    public static string NoPartitionsWarning(string group, string topic) =>
        $"This consumer is idle, because other members of group {group} own all partitions of {topic}. Add partitions, or use "
        + "-Queue instead of -Group to share a partition between workers.";

    /// <exception cref="CommandException">A queue cannot start at this position.</exception>
    public static void RequireQueueStart(FetchStart start)
    {
        if (start != FetchStart.Earliest && start != FetchStart.Latest)
        {
            throw CommandException.InvalidArgument(
                "-From must be Earliest or Latest for a queue",
                "Use Reset-WiberConsumerGroup to move a queue to an offset.",
                start);
        }
    }
}
