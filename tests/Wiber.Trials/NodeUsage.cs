using System.Diagnostics;
using System.Globalization;
using Wiber.Admin.Processes;

namespace Wiber.Trials;

/// <summary>Reads the resource use of a running node. The I/O counters need Linux's /proc.</summary>
internal static class NodeUsage
{
    public static long ResidentBytes(NodeProcess node) => Read(node, process => process.WorkingSet64);

    public static TimeSpan CpuTime(NodeProcess node) => Read(node, process => process.TotalProcessorTime);

    /// <summary>Gets the bytes that the node has sent to the storage device.</summary>
    public static long WrittenBytes(NodeProcess node) => ReadIoCounter(node, "write_bytes:");

    /// <summary>Gets the bytes that the node's read calls have returned, from the page cache or the disk.</summary>
    public static long ReadBytes(NodeProcess node) => ReadIoCounter(node, "rchar:");

    private static T Read<T>(NodeProcess node, Func<Process, T> property)
    {
        using var process = Process.GetProcessById(node.GetState().Pid!.Value);
        return property(process);
    }

    private static long ReadIoCounter(NodeProcess node, string field) => long.Parse(
        File.ReadLines($"/proc/{node.GetState().Pid}/io").First(line => line.StartsWith(field, StringComparison.Ordinal))[field.Length..],
        CultureInfo.InvariantCulture);
}
