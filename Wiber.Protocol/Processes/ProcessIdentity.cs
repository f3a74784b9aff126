using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Wiber.Protocol.Processes;

/// <summary>Identifies a process uniquely. A process ID alone is not enough, because IDs are reused.</summary>
internal static class ProcessIdentity
{
    /// <summary>
    /// Returns a token that no other process with this ID will ever have: the boot ID and the start time in clock ticks on
    /// Linux, and the start time elsewhere.
    /// </summary>
    /// <param name="pid">The process ID.</param>
    /// <returns>The token, or null if the process does not exist or is a zombie.</returns>
    public static string? StartToken(int pid)
    {
        if (OperatingSystem.IsLinux())
        {
            return LinuxProcessStat.TryRead(pid) is { IsDead: false } stat
                ? $"{LinuxProcessStat.BootId()}:{stat.StartTicks}"
                : null;
        }

        try
        {
            using Process process = Process.GetProcessById(pid);
            return process.HasExited ? null : process.StartTime.ToUniversalTime().Ticks.ToString(CultureInfo.InvariantCulture);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception)
        {
            // It ended, now or before; or it belongs to someone else, and then it is none of ours.
            return null;
        }
    }

    /// <summary>Determines whether the process with this ID and token is still running.</summary>
    public static bool IsAlive(int pid, string startToken) => StartToken(pid) is { } token && token == startToken;
}
/// <summary>What <c>/proc/PID/stat</c> says of a process (proc(5)).</summary>
/// <param name="State">One letter: R running, S sleeping, T stopped, Z zombie.</param>
/// <param name="StartTicks">Start in clock ticks since boot, as text.</param>
/// <param name="Parent">The ID of the parent process.</param>
/// <param name="Threads">The number of threads, including a main thread that has exited.</param>
internal readonly record struct LinuxProcessStat(char State, string StartTicks, int Parent, int Threads)
{
    private const string BootIdPath = "/proc/sys/kernel/random/boot_id";

    // Numbered as in proc(5), where the state is field 3; the fields before it are cut off.
    private const int StateField = 3;
    private const int ThreadsField = 20;
    private const int StartTimeField = 22;

    /// <summary>
    /// Whether the process has exited. The state is that of the main thread, and the process keeps its files, locks and ports until
    /// its last thread has exited, which can be in a sync.
    /// </summary>
    public bool IsDead => State is 'Z' or 'X' or 'x' && Threads <= 1;

    public bool IsStopped => State is 'T' or 't';

    /// <summary>Identity of this boot of the machine.</summary>
    public static string BootId() => File.ReadAllText(BootIdPath).Trim();

    public static LinuxProcessStat? TryRead(int pid)
    {
        string text;
        try
        {
            text = File.ReadAllText($"/proc/{pid}/stat");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // No such process; or it ended during the read, which is ESRCH; or hidepid hides it.
            return null;
        }

        // The command's name stands in parentheses and may itself hold blanks and parentheses.
        string[] fields = text[(text.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return fields.Length > StartTimeField - StateField
            ? new LinuxProcessStat(
                fields[0][0],
                fields[StartTimeField - StateField],
                int.Parse(fields[1], CultureInfo.InvariantCulture),
                int.Parse(fields[ThreadsField - StateField], CultureInfo.InvariantCulture))
            : null;
    }
}
