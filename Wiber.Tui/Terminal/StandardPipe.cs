using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Wiber.Admin.Processes;
using Wiber.Platform.Processes;

namespace Wiber.Tui.Terminal;

/// <summary>Detects that standard output is a pipe or a socket, and that its reader has exited.</summary>
internal static partial class StandardPipe
{
    /// <summary>POLLRDBAND. It never occurs, but macOS reports no hangup without a requested event.</summary>
    private const short NoEvent = 0x80;

    /// <summary>FILE_PIPE_LOCAL_INFORMATION of Windows: its class, its length in fields, and the index of NamedPipeState.</summary>
    private const int PipeInformationClass = 24;
    private const int PipeInformationFields = 10;
    private const int PipeStateField = 8;

    /// <summary>FILE_PIPE_CLOSING_STATE and STATUS_PIPE_DISCONNECTED.</summary>
    private const uint PipeClosing = 4;
    private const uint PipeDisconnected = 0xC00000B0;

    private const int WindowsPipeType = 3;
    private const int WatchIntervalMs = 200;

    /// <summary>Whether an output that cannot seek has a reader. On Windows, NUL cannot seek either.</summary>
    public static bool IsPipe(SafeFileHandle output) => !OperatingSystem.IsWindows() || GetFileType(output) == WindowsPipeType;

    /// <summary>Calls back on a background thread when the reader is gone.</summary>
    public static void WatchReader(Action gone)
    {
        new Thread(Watch) { IsBackground = true }.Start();

        void Watch()
        {
            // Windows has no event for a closed pipe. On Unix, a signal handler can interrupt the wait.
            while (OperatingSystem.IsWindows() ? !IsClosedOnWindows() : !WaitForHangup())
            {
                Thread.Sleep(WatchIntervalMs);
            }

            gone();
        }
    }

    private static bool IsClosedOnWindows()
    {
        uint[] pipe = new uint[PipeInformationFields];
        uint status = NtQueryInformationFile(WindowsConsole.Output, new nint[2], pipe, pipe.Length * sizeof(uint), PipeInformationClass);
        return status == PipeDisconnected || pipe[PipeStateField] == PipeClosing;
    }

    private static bool WaitForHangup()
    {
        var request = new UnixPipe.PollRequest(StandardDescriptor.Output, NoEvent, 0);
        return UnixPipe.Poll(ref request, 1, Timeout.Infinite) > 0;
    }

    [LibraryImport("kernel32")]
    private static partial int GetFileType(SafeFileHandle file);

    [LibraryImport("ntdll")]
    private static partial uint NtQueryInformationFile(
        SafeFileHandle file, [Out] nint[] statusBlock, [Out] uint[] information, int length, int informationClass);
}
