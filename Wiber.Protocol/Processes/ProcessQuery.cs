using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using ThreadState = System.Diagnostics.ThreadState;

namespace Wiber.Protocol.Processes;

/// <summary>Reads the state of another process, by which a client recognizes the nodes of its machine.</summary>
internal static class ProcessQuery
{
    private const int ProcessCommandLineInformation = 60;

    public static bool IsSuspended(int pid)
    {
        if (OperatingSystem.IsLinux())
        {
            return LinuxProcessStat.TryRead(pid) is { IsStopped: true };
        }

        return OperatingSystem.IsWindows() ? IsSuspendedOnWindows(pid) : AskPs(pid, "state=").StartsWith('T');
    }

    /// <summary>Returns the command line, or null if the process has exited or this user may not read it.</summary>
    public static string? CommandLineOf(int pid)
    {
        if (!OperatingSystem.IsLinux())
        {
            return OperatingSystem.IsWindows() ? CommandLineOnWindows(pid) : AskPs(pid, "command=");
        }

        try
        {
            return File.ReadAllText($"/proc/{pid}/cmdline").Replace('\0', ' ');
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns the output of a program such as ps, for systems without /proc.</summary>
    public static string Run(string program, params string[] arguments)
    {
        using Process ps = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        string output = ps.StandardOutput.ReadToEnd();
        ps.WaitForExit();
        return output.Trim();
    }

    private static string AskPs(int pid, string column) =>
        Run("/bin/ps", "-ww", "-o", column, "-p", pid.ToString(CultureInfo.InvariantCulture));

    private static bool IsSuspendedOnWindows(int pid)
    {
        try
        {
            using Process target = Process.GetProcessById(pid);
            return target.Threads.Cast<ProcessThread>().All(
                thread => thread.ThreadState == ThreadState.Wait && thread.WaitReason == ThreadWaitReason.Suspended);
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException)
        {
            return false;
        }
    }

    private static string? CommandLineOnWindows(int pid)
    {
        // A UNICODE_STRING, whose first field is its length in bytes, followed by the text.
        byte[] result = new byte[(2 * IntPtr.Size) + ushort.MaxValue];
        try
        {
            using Process target = Process.GetProcessById(pid);
            int status = NtQueryInformationProcess(target.SafeHandle, ProcessCommandLineInformation, result, result.Length, out _);
            return status < 0 ? null : Encoding.Unicode.GetString(result, 2 * IntPtr.Size, BitConverter.ToUInt16(result));
        }
        catch (Exception error) when (error is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return null;
        }
    }

    [DllImport("ntdll.dll")]
    private static extern int NtQueryInformationProcess(SafeProcessHandle process, int kind, byte[] result, int resultLength, out int length);
}
