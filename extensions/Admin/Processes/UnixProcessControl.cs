using System.ComponentModel;
using System.Runtime.InteropServices;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>Steers processes with signals.</summary>
internal sealed class UnixProcessControl : ProcessControl
{
    public const int SignalKill = 9;
    public const int SignalTerminate = 15;
    private const int ErrorNoSuchProcess = 3;

    // The numbers of these two differ between Linux and the BSD family, macOS included.
    public static readonly int SignalStop = OperatingSystem.IsLinux() ? 19 : 17;
    public static readonly int SignalContinue = OperatingSystem.IsLinux() ? 18 : 19;

    public override List<int> FindChildren(List<int> parents)
    {
        var children = new List<int>();
        string[] entries = OperatingSystem.IsLinux()
            ? Directory.GetDirectories("/proc")
            : ProcessQuery.Run("/usr/bin/pgrep", "-P", string.Join(',', parents)).Split('\n');
        foreach (string entry in entries)
        {
            if (int.TryParse(Path.GetFileName(entry), out int pid)
                && (!OperatingSystem.IsLinux() || (LinuxProcessStat.TryRead(pid) is { } stat && parents.Contains(stat.Parent))))
            {
                children.Add(pid);
            }
        }

        return children;
    }

    public override void RequestStop(NodePidFile process)
    {
        Send(process, SignalTerminate);

        // A halted process receives the request only when it goes on.
        Send(process, SignalContinue);
    }

    public override void Kill(NodePidFile process) => Send(process, SignalKill);

    public override void Suspend(NodePidFile process) => Send(process, SignalStop);

    public override void Resume(NodePidFile process) => Send(process, SignalContinue);

    private static void Send(NodePidFile process, int signal)
    {
        if (kill(process.Pid, signal) == 0)
        {
            return;
        }

        int error = Marshal.GetLastPInvokeError();
        if (error != ErrorNoSuchProcess)
        {
            throw new Win32Exception(error,
                $"cannot send signal {signal} to process {process.Pid}: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    [DllImport("libc", SetLastError = true)]
    internal static extern int kill(int pid, int signal);
}
