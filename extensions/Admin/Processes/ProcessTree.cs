using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Processes;

namespace Wiber.Admin.Processes;

/// <summary>The programs of one attempt and their descendants. Only <see cref="Guard"/> may overlap with other calls.</summary>
/// <remarks>If this process exits first, job objects kill them on Windows, and the <see cref="KillSentinel"/> on Linux.</remarks>
internal sealed class ProcessTree
{
    /// <summary>The time between SIGTERM and SIGKILL.</summary>
    public static readonly TimeSpan Notice = RunningJob.StopNoticeMax;

    private const int PollMs = 10;

    // JOBOBJECT_EXTENDED_LIMIT_INFORMATION, and the offset of its LimitFlags.
    private const int ExtendedLimitsClass = 9;
    private const int LimitFlagsOffset = 16;
    private const int BreakawayOk = 0x800;
    private const int KillOnJobClose = 0x2000;

    private readonly Dictionary<int, string> _startTokens = [];
    private readonly List<SafeFileHandle> _jobs = [];
    private readonly object _gate = new();
    private string[] _guarded = [];

    private bool IsRunning => _startTokens.Keys.Any(IsAlive);

    /// <summary>Makes these programs end with this process. Call it again without a program that has exited.</summary>
    public void Guard(int[] pids)
    {
        lock (_gate)
        {
            if (OperatingSystem.IsWindows())
            {
                Array.ForEach(pids, Add);
                return;
            }

            string[] targets = Array.ConvertAll(pids, KillSentinel.Add);
            foreach (string exited in _guarded.Except(targets))
            {
                KillSentinel.Remove(exited);
            }

            _guarded = targets;
        }
    }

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

    /// <summary>Sends SIGTERM, and kills the processes that outlast the notice, which may shrink meanwhile.</summary>
    /// <remarks>
    /// Windows has no safe equivalent of SIGTERM, so the processes are killed at once. At Ctrl+Break, PowerShell enters its debugger,
    /// which executes the unread standard input: the payload.
    /// </remarks>
    /// <param name="pids">The programs to add first.</param>
    /// <param name="notice">Returns the time between SIGTERM and the kill.</param>
    /// <returns>Whether a program was running.</returns>
    public bool Stop(int[] pids, Func<TimeSpan> notice)
    {
        Array.ForEach(pids, Add);
        bool wasRunning = IsRunning;
        if (!OperatingSystem.IsWindows())
        {
            Terminate();
            for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < notice() && IsRunning;)
            {
                Thread.Sleep(PollMs);
            }
        }

        Kill();
        return wasRunning;
    }

    /// <summary>Forgets all programs, which then survive this process.</summary>
    public void Release()
    {
        Guard([]);
        _startTokens.Clear();
        foreach (SafeFileHandle job in _jobs)
        {
            SetLimits(job, BreakawayOk);
            job.Dispose();
        }

        _jobs.Clear();
    }

    private void Terminate()
    {
        // A suspended process cannot start a child that the search would miss.
        var suspended = new List<int>();
        while (_startTokens.Keys.Except(suspended).Where(IsAlive).ToList() is [_, ..] found)
        {
            found.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalStop));
            suspended.AddRange(found);
            ProcessControl.Current.FindChildren(suspended).ForEach(Add);
        }

        suspended.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalTerminate));
        suspended.Reverse();
        suspended.ForEach(pid => _ = UnixProcessControl.kill(pid, UnixProcessControl.SignalContinue));
    }

    private void Kill()
    {
        // On Windows, this finds the children that a program started before it entered its job.
        foreach (int pid in _startTokens.Keys.Where(IsAlive))
        {
            WithProcess(pid, process => process.Kill(entireProcessTree: true));
        }

        _jobs.ForEach(job => TerminateJobObject(job, exitCode: 1));
    }

    private static void SetLimits(SafeFileHandle job, int flags)
    {
        byte[] limits = new byte[Environment.Is64BitProcess ? 144 : 112];
        BitConverter.GetBytes(flags).CopyTo(limits, LimitFlagsOffset);
        SetInformationJobObject(job, ExtendedLimitsClass, limits, limits.Length);
    }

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

    /// <summary>Each program gets its own job, because only an empty job can be nested in the one of Start-Process -Wait.</summary>
    private void AssignToJob(Process process)
    {
        SafeFileHandle job = CreateJobObjectW(0, 0);
        _jobs.Add(job);

        // A program that asks to leave its job, as a node does, would otherwise fail to start.
        SetLimits(job, BreakawayOk | KillOnJobClose);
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
}
