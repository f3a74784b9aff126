using System.Diagnostics;
using System.Runtime.InteropServices;
using Wiber.Client.Processes;

namespace Wiber.PowerShell.Handlers.Isolation;

/// <summary>
/// The Unix session of an isolated process. It keeps the terminal's signals away, and finds the programs whose parent has exited. On
/// Windows, a hidden console and the job object of a <see cref="ProcessTree"/> do that.
/// </summary>
internal static class ProcessGroup
{
    /// <summary>Makes this process the leader of a new session and process group.</summary>
    public static void Create() => _ = OperatingSystem.IsWindows() ? 0 : setsid();

    public static void Kill(int leader) =>
        _ = OperatingSystem.IsWindows() ? 0 : UnixProcessControl.kill(-leader, UnixProcessControl.SignalKill);

    public static void KillOwn()
    {
        Kill(Environment.ProcessId);
        using var own = Process.GetCurrentProcess();
        own.Kill();
    }

    [DllImport("libc")]
    private static extern int setsid();
}
