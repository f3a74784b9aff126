using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>Steers processes by <see cref="NodeStopEvent"/>, TerminateProcess and NtSuspendProcess.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsProcessControl : ProcessControl
{
    private const int SnapshotOfProcesses = 2;

    public override void RequestStop(NodePidFile process)
    {
        // A halted process would not see the event.
        if (process.IsSuspended())
        {
            Resume(process);
        }

        NodeStopEvent.TrySet(process.Pid, process.StartToken);
    }

    public override void Kill(NodePidFile process) => WithProcess(process, target => target.Kill());

    public override void Suspend(NodePidFile process) =>
        WithProcess(process, target => ThrowIfFailed(NtSuspendProcess(target.SafeHandle)));

    public override void Resume(NodePidFile process) =>
        WithProcess(process, target => ThrowIfFailed(NtResumeProcess(target.SafeHandle)));

    public override List<int> FindChildren(List<int> parents)
    {
        // PROCESSENTRY32W: its size, the process ID at byte 8, and the parent's after a pointer and two more fields.
        (int size, int parent) = Environment.Is64BitProcess ? (568, 32) : (556, 24);
        byte[] entry = new byte[size];
        BitConverter.GetBytes(size).CopyTo(entry, 0);
        var children = new List<int>();
        using SafeFileHandle snapshot = CreateToolhelp32Snapshot(SnapshotOfProcesses, 0);
        for (bool hasEntry = Process32FirstW(snapshot, entry); hasEntry; hasEntry = Process32NextW(snapshot, entry))
        {
            if (parents.Contains(BitConverter.ToInt32(entry, parent)))
            {
                children.Add(BitConverter.ToInt32(entry, 8));
            }
        }

        return children;
    }

    private static void WithProcess(NodePidFile process, Action<Process> action)
    {
        try
        {
            using Process target = Process.GetProcessById(process.Pid);
            action(target);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException)
        {
            // It ended in between, and what was wanted of it with it; the caller looks at the state again.
            Debug.WriteLine(error);
        }
    }

    private static void ThrowIfFailed(int status)
    {
        if (status < 0)
        {
            throw new Win32Exception(RtlNtStatusToDosError(status));
        }
    }

    [DllImport("ntdll.dll")]
    private static extern int NtSuspendProcess(SafeProcessHandle process);

    [DllImport("ntdll.dll")]
    private static extern int NtResumeProcess(SafeProcessHandle process);

    [DllImport("ntdll.dll")]
    private static extern int RtlNtStatusToDosError(int status);

    [DllImport("kernel32")]
    private static extern SafeFileHandle CreateToolhelp32Snapshot(int flags, int pid);

    [DllImport("kernel32")]
    private static extern bool Process32FirstW(SafeFileHandle snapshot, [In, Out] byte[] entry);

    [DllImport("kernel32")]
    private static extern bool Process32NextW(SafeFileHandle snapshot, [In, Out] byte[] entry);
}
