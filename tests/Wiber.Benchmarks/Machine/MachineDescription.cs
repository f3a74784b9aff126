using System.Globalization;
using System.Runtime.InteropServices;

namespace Wiber.Benchmarks.Machine;

/// <summary>The machine that figures come from, in a line.</summary>
internal sealed class MachineDescription
{
    private const double Gigabyte = 1 << 30;
    private const string LoadFile = "/proc/loadavg";
    private const string CpuFile = "/proc/stat";
    private const int StealColumn = 7;

    // Read before the run, whose own load would otherwise be part of the load average.
    private readonly string _beforeRun = Describe();
    private readonly long[] _ticksAtStart = ReadTicks();

    /// <summary>Includes the CPU steal time since the start, because a virtual machine's load average omits its neighbours.</summary>
    public override string ToString()
    {
        long[] ticks = [.. ReadTicks().Zip(_ticksAtStart, (now, start) => now - start)];
        return ticks.Length > StealColumn && ticks.Sum() > 0
            ? $"{_beforeRun}; CPU steal time during the run {100.0 * ticks[StealColumn] / ticks.Sum():0} %"
            : _beforeRun;
    }

    private static long[] ReadTicks() => File.Exists(CpuFile)
        ? [.. File.ReadLines(CpuFile).First().Split(' ', StringSplitOptions.RemoveEmptyEntries).Skip(1).Take(StealColumn + 1)
            .Select(column => long.Parse(column, CultureInfo.InvariantCulture))]
        : [];

    private static string Describe()
    {
        string processor = File.Exists("/proc/cpuinfo")
            ? File.ReadLines("/proc/cpuinfo")
                .FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':')[1].Trim() ?? "unknown"
            : RuntimeInformation.ProcessArchitecture.ToString();
        double memory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / Gigabyte;
        return $"{Environment.ProcessorCount} cores ({processor}), {memory:0.#} GB, {RuntimeInformation.OSDescription}, "
            + RuntimeInformation.FrameworkDescription + Load();
    }

    /// <summary>What others ask of the machine says how much the figures mean.</summary>
    private static string Load() => File.Exists(LoadFile) && File.ReadAllText(LoadFile).Split(' ') is [var ofMinute, ..]
        ? $"; load average in the minute before the run {ofMinute}"
        : "";
}
