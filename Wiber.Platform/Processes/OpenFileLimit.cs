using System.Globalization;
using System.Runtime.InteropServices;

namespace Wiber.Platform.Processes;

/// <summary>Reads the limit on a process's open file descriptors, which include connections.</summary>
internal static class OpenFileLimit
{
    private const string Name = "Max open files";

    /// <summary>OPEN_MAX. macOS reports an unlimited hard limit, but may reject a soft limit above this one.</summary>
    private const uint MacFilesMax = 10_240;

    /// <summary>RLIMIT_NOFILE.</summary>
    private static readonly int Resource = OperatingSystem.IsLinux() ? 7 : 8;

    /// <summary>Returns the open file limit of a process.</summary>
    /// <param name="pid">The process ID, or null for the current process.</param>
    /// <returns>The limit, or null if it is unlimited or unavailable, or the process does not exist.</returns>
    public static long? Of(int? pid = null)
    {
        if (pid is not { } process)
        {
            return ReadOwn() is { } own && own.Soft < (nuint)nint.MaxValue ? (long)own.Soft : null;
        }

        try
        {
            // The soft limit comes first.
            string? line = File.ReadLines($"/proc/{process}/limits")
                .FirstOrDefault(each => each.StartsWith(Name, StringComparison.Ordinal));
            string? limit = line?[Name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries).FirstOrDefault();
            return long.TryParse(limit, CultureInfo.InvariantCulture, out long files) ? files : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Raises this process's soft limit to its hard limit. CoreCLR does that at startup, but Native AOT does not.</summary>
    /// <returns>The resulting limit.</returns>
    internal static long? Raise()
    {
        if (ReadOwn() is { } own)
        {
            nuint highest = OperatingSystem.IsMacOS() ? Math.Min(own.Hard, (nuint)MacFilesMax) : own.Hard;

            // After a failure the lower limit applies, which the node and doctor report.
            _ = setrlimit(Resource, own with { Soft = Math.Max(own.Soft, highest) });
        }

        return Of();
    }

    private static Limits? ReadOwn() => !OperatingSystem.IsWindows() && getrlimit(Resource, out Limits limits) == 0 ? limits : null;

    [DllImport("libc")]
    private static extern int getrlimit(int resource, out Limits limits);

    [DllImport("libc")]
    private static extern int setrlimit(int resource, in Limits limits);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limits(nuint Soft, nuint Hard);
}
