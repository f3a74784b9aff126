using System.Diagnostics;
using System.Runtime;

namespace Wiber.Benchmarks.Workloads;

/// <summary>Repeats a warm-up while this process still compiles code, which competes with the servers and lengthens the tail.</summary>
internal static class JitWarmUp
{
    private const double CompilingShareMax = 0.02;

    public static async Task RepeatAsync(Func<Task> warmUp, TimeSpan timeout)
    {
        var clock = Stopwatch.StartNew();
        TimeSpan start, compiled;
        do
        {
            (start, compiled) = (clock.Elapsed, JitInfo.GetCompilationTime());
            await warmUp();
        }
        while (clock.Elapsed < timeout && JitInfo.GetCompilationTime() - compiled > CompilingShareMax * (clock.Elapsed - start));
    }
}
