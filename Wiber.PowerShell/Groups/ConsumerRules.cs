namespace Wiber.PowerShell.Groups;

/// <summary>The warning for -Group that Receive-WiberMessage and Register-WiberHandler share.</summary>
internal static class ConsumerRules
{
    public static string NoPartitionsWarning(string group, string topic) =>
        $"This consumer is idle, because other members of group {group} own all partitions of {topic}. Add partitions, or use "
        + "a queue to share a partition between workers.";
}
