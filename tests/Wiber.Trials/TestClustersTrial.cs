using System.Diagnostics;
using Wiber.Client.Testing;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>How long a test waits for its cluster. The first one of a process also loads and compiles the client's code.</summary>
internal static class TestClustersTrial
{
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(1);

    public static async Task<int> RunAsync(int times)
    {
        var starts = new List<TimeSpan>();
        for (int i = 0; i <= times; i++)
        {
            long start = Stopwatch.GetTimestamp();
            await using WiberTestCluster cluster = await WiberTestCluster.StartAsync();
            starts.Add(Stopwatch.GetElapsedTime(start));
        }

        TimeSpan[] later = [.. starts.Skip(1).Order()];
        Console.WriteLine(
            $"the first after {starts[0].TotalMilliseconds:F0} ms; {times} more: median {later.Median().TotalMilliseconds:F0} ms, "
            + $"worst {later[^1].TotalMilliseconds:F0} ms");
        return starts.Max() < Bound ? 0 : 1;
    }
}
