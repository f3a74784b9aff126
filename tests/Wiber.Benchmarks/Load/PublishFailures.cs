using System.Collections.Concurrent;

namespace Wiber.Benchmarks.Load;

/// <summary>Counts unacknowledged messages by cause. Only one workload runs at a time, so all clients share the counts.</summary>
internal static class PublishFailures
{
    private const int CausesShown = 5;

    private static readonly ConcurrentDictionary<string, long> Counts = new();

    public static void Record(string cause, int messages = 1) => Counts.AddOrUpdate(cause, messages, (_, count) => count + messages);

    /// <summary>Describes the most frequent causes since the previous call.</summary>
    public static IEnumerable<string> Take()
    {
        KeyValuePair<string, long>[] counts = Counts.ToArray();
        Counts.Clear();
        return counts.OrderByDescending(each => each.Value).Take(CausesShown).Select(each => $"{each.Value:N0} not acknowledged: {each.Key}");
    }
}
