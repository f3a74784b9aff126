using Wiber.Benchmarks.Machine;
using Wiber.Testing;

namespace Wiber.Benchmarks.Workloads;

/// <summary>Measures what servers use from now on. They must be the same processes at the end.</summary>
internal sealed class UsageMeter(IReadOnlyList<int> pids)
{
    private readonly double _cpuSeconds = ProcessUsage.CpuSeconds(pids);
    private readonly long? _flushCount = DiskFlushes.Count();

    public ServerUsage Read() => new(
        ProcessUsage.CpuSeconds(pids) - _cpuSeconds,
        DiskFlushes.Count() - _flushCount,
        ProcessUsage.ResidentBytes(pids),
        ProcessUsage.ProportionalBytes(pids));
}
