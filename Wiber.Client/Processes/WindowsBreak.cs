using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Client.Processes;

/// <summary>Sends Ctrl+Break to a single process on Windows.</summary>
/// <remarks>
/// GenerateConsoleCtrlEvent addresses a process group, and PowerShell starts programs in its own, so the event would also stop PowerShell
/// and the programs of other handlers. Windows delivers the event by starting a thread at CtrlRoutine, and so does this class.
/// </remarks>
internal static class WindowsBreak
{
    private const int CtrlBreakEvent = 1;

    /// <summary>Returns false if the process cannot be notified.</summary>
    public static bool TrySend(Process process)
    {
        // A system library has the same address only in processes of the same bitness.
        if (!IsWow64Process(process.SafeHandle, out bool isWow64)
            || isWow64 != (Environment.Is64BitOperatingSystem && !Environment.Is64BitProcess)
            || !NativeLibrary.TryGetExport(NativeLibrary.Load("kernelbase.dll"), "CtrlRoutine", out nint routine))
        {
            return false;
        }

        using SafeWaitHandle thread = CreateRemoteThread(process.SafeHandle, 0, 0, routine, CtrlBreakEvent, 0, 0);
        return !thread.IsInvalid;
    }

    [DllImport("kernel32")]
    private static extern bool IsWow64Process(SafeProcessHandle process, out bool isWow64);

    [DllImport("kernel32")]
    private static extern SafeWaitHandle CreateRemoteThread(
        SafeProcessHandle process, nint security, nint stackBytes, nint start, nint argument, int flags, nint threadId);
}
