using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Client.Processes;

/// <summary>The programs of one attempt and their descendants. Disposing of it leaves them running. Not thread-safe.</summary>
internal sealed class ProcessTree : IDisposable
{
    /// <summary>The time between SIGTERM and SIGKILL.</summary>
    public static readonly TimeSpan Notice = TimeSpan.FromSeconds(5);

    private const int PollMs = 10;

    // JOBOBJECT_EXTENDED_LIMIT_INFORMATION, and the offset of its LimitFlags.
    private const int ExtendedLimitsClass = 9;
    private const int LimitFlagsOffset = 16;
    private const int BreakawayOk = 0x800;

    private const int QueryInformation = 0x400;

    private readonly Dictionary<int, string> _startTokens = [];
    private readonly List<SafeFileHandle> _jobs = [];

    public bool IsRunning => _startTokens.Keys.Any(IsAlive);

    /// <summary>Adds a program. On Windows it enters a job object, which also finds descendants whose parent has exited.</summary>
    public void Add(int pid)
    {
        if (!IsAlive(pid) && ProcessIdentity.StartToken(pid) is { } token)
        {
            _startTokens[pid] = token;
            if (OperatingSystem.IsWindows())
            {
                WithProcess(pid, AssignToJob);
            }
        }
    }

    /// <summary>Sends SIGTERM to every process. Unix only.</summary>
    public void Terminate()
    {
        // A suspended process cannot start a child that the search would miss.
        var suspended = new List<int>();
        while (_startTokens.Keys.Except(suspended).Where(IsAlive).ToList() is [_, ..] found)
        {
            found.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalStop));
            suspended.AddRange(found);
            UnixProcessControl.FindChildren(suspended).ForEach(Add);
        }

        suspended.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalTerminate));
        suspended.Reverse();
        suspended.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalContinue));
    }

    /// <summary>Sends Ctrl+Break to every process, and returns whether any received it. Windows only.</summary>
    public bool TryBreak()
    {
        // Once a notified program has exited, the children that it started before it entered its job could no longer be found.
        Process[] all = _startTokens.Count > 0 ? Process.GetProcesses() : [];
        for (int known = 0; known < _startTokens.Count;)
        {
            known = _startTokens.Count;
            foreach (Process process in all.Where(IsDescendant))
            {
                WithProcess(process.Id, AddUnlessConsole);
            }
        }

        Array.ForEach(all, process => process.Dispose());
        bool isSent = false;
        foreach (int pid in _startTokens.Keys.Where(IsAlive))
        {
            WithProcess(pid, process => isSent |= WindowsBreak.TrySend(process));
        }

        return isSent;
    }

    /// <summary>Blocks until the processes have exited or the timeout has passed. The timeout may shrink meanwhile.</summary>
    public void WaitForExit(Func<TimeSpan> timeout)
    {
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < timeout() && IsRunning;)
        {
            Thread.Sleep(PollMs);
        }
    }

    public void Kill()
    {
        // On Windows, this finds the children that a program started before it entered its job.
        foreach (int pid in _startTokens.Keys.Where(IsAlive))
        {
            WithProcess(pid, process => process.Kill(entireProcessTree: true));
        }

        _jobs.ForEach(job => TerminateJobObject(job, exitCode: 1));
    }

    public void Dispose() => _jobs.ForEach(job => job.Dispose());

    private static void WithProcess(int pid, Action<Process> action)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            action(process);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception or AggregateException)
        {
            // The process has exited, or runs as another user.
        }
    }

    private bool IsAlive(int pid) => _startTokens.TryGetValue(pid, out string? token) && ProcessIdentity.IsAlive(pid, token);

    /// <summary>A program needs its console host while it shuts down.</summary>
    private void AddUnlessConsole(Process process)
    {
        if (!process.ProcessName.Equals("conhost", StringComparison.OrdinalIgnoreCase))
        {
            Add(process.Id);
        }
    }

    private bool IsDescendant(Process process)
    {
        using SafeProcessHandle handle = OpenProcess(QueryInformation, inherit: false, process.Id);

        // PROCESS_BASIC_INFORMATION, which ends with the parent's ID.
        nint[] basics = new nint[6];
        if (handle.IsInvalid || NtQueryInformationProcess(handle, 0, basics, basics.Length * nint.Size, 0) != 0)
        {
            return false;
        }

        bool isChild = false;
        if (IsAlive((int)basics[^1]))
        {
            // An older process is the child of an earlier owner of that ID.
            WithProcess((int)basics[^1], parent => isChild = parent.StartTime.ToUniversalTime() <= process.StartTime.ToUniversalTime());
        }

        // An invalid handle would match any job.
        return isChild || _jobs.Exists(job => !job.IsInvalid && IsProcessInJob(handle, job, out bool isInJob) && isInJob);
    }

    /// <summary>Each program gets its own job, because only an empty job can be nested in the one of Start-Process -Wait.</summary>
    private void AssignToJob(Process process)
    {
        SafeFileHandle job = CreateJobObjectW(0, 0);
        _jobs.Add(job);

        // A program that asks to leave its job, as a node does, would otherwise fail to start.
        byte[] limits = new byte[Environment.Is64BitProcess ? 144 : 112];
        BitConverter.GetBytes(BreakawayOk).CopyTo(limits, LimitFlagsOffset);
        SetInformationJobObject(job, ExtendedLimitsClass, limits, limits.Length);
        AssignProcessToJobObject(job, process.SafeHandle);
    }

    [DllImport("kernel32")]
    private static extern SafeFileHandle CreateJobObjectW(nint security, nint name);

    [DllImport("kernel32")]
    private static extern bool SetInformationJobObject(SafeFileHandle job, int kind, byte[] information, int length);

    [DllImport("kernel32")]
    private static extern bool AssignProcessToJobObject(SafeFileHandle job, SafeProcessHandle process);

    [DllImport("kernel32")]
    private static extern bool TerminateJobObject(SafeFileHandle job, int exitCode);

    [DllImport("kernel32")]
    private static extern bool IsProcessInJob(SafeProcessHandle process, SafeFileHandle job, out bool isInJob);

    [DllImport("kernel32")]
    private static extern SafeProcessHandle OpenProcess(int access, bool inherit, int pid);

    [DllImport("ntdll")]
    private static extern int NtQueryInformationProcess(SafeProcessHandle process, int kind, [Out] nint[] result, int length, nint written);
}
