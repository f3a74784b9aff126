using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Wiber.Admin.Processes;

/// <summary>
/// The Unix session of an isolated process. It keeps the terminal's signals away, and finds the programs whose parent has exited. On
/// Windows, a hidden console and the job object of a <see cref="ProcessTree"/> do that.
/// </summary>
internal static class ProcessGroup
{
    private static string? _tag;

    /// <summary>Makes this process the leader of a new session and process group.</summary>
    public static void Create()
    {
        _tag = Environment.GetEnvironmentVariable(KillSentinel.TagVariable);
        _ = OperatingSystem.IsWindows() ? 0 : setsid();
    }

    /// <summary>Returns the other processes of this session. On Linux, the tag also finds those that have left it.</summary>
    public static int[] FindPrograms() => OperatingSystem.IsWindows()
        ? []
        : [.. Process.GetProcesses().Select(each => each.Id)
            .Where(pid => pid > 0 && pid != Environment.ProcessId && (getsid(pid) == Environment.ProcessId || HasTag(pid)))];

    public static void Kill(int leader) =>
        _ = OperatingSystem.IsWindows() ? 0 : UnixProcessControl.kill(-leader, UnixProcessControl.SignalKill);

    public static void KillOwn()
    {
        Kill(Environment.ProcessId);
        using var own = Process.GetCurrentProcess();
        own.Kill();
    }

    private static bool HasTag(int pid)
    {
        try
        {
            return _tag is { Length: > 0 }
                && File.ReadAllText($"/proc/{pid}/environ").Contains($"{KillSentinel.TagVariable}={_tag}", StringComparison.Ordinal);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [DllImport("libc")]
    private static extern int getsid(int pid);

    [DllImport("libc")]
    private static extern int setsid();
}
