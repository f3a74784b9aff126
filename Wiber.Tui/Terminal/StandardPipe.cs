using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Wiber.Client.Processes;

namespace Wiber.Tui.Terminal;

/// <summary>Observes the reader of standard output, which is a pipe or a socket.</summary>
internal static partial class StandardPipe
{
    /// <summary>POLLRDBAND. It never occurs, but macOS reports no hangup without a requested event.</summary>
    private const short NoEvent = 0x80;
    private const short PollError = 0x08;

    /// <summary>FIONREAD and SIOCOUTQ of Linux.</summary>
    private const nuint UnreadInPipe = 0x541B;
    private const nuint UnreadInSocket = 0x5411;

    /// <summary>FILE_PIPE_LOCAL_INFORMATION of Windows: its class, its length in fields, and the index of NamedPipeState.</summary>
    private const int PipeInformationClass = 24;
    private const int PipeInformationFields = 10;
    private const int PipeStateField = 8;

    /// <summary>FILE_PIPE_CLOSING_STATE and STATUS_PIPE_DISCONNECTED.</summary>
    private const uint PipeClosing = 4;
    private const uint PipeDisconnected = 0xC00000B0;

    private const int WindowsPipeType = 3;
    private const int WatchIntervalMs = 200;
    private const int QuickPolls = 100;
    private const int SlowPollMs = 20;

    /// <summary>How long the reader may still take the remaining lines after an interrupt.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>Whether <see cref="Drain"/> works on this system.</summary>
    public static bool CanDrain => OperatingSystem.IsLinux() || OperatingSystem.IsWindows();

    /// <summary>Whether an output that cannot seek has a reader. On Windows, NUL cannot seek either.</summary>
    public static bool IsPipe(SafeFileHandle output) => !OperatingSystem.IsWindows() || GetFileType(output) == WindowsPipeType;

    /// <summary>Calls back on a background thread when the reader is gone.</summary>
    public static void WatchReader(Action gone)
    {
        new Thread(Watch) { IsBackground = true }.Start();

        void Watch()
        {
            // Windows has no event for a closed pipe. On Unix, a signal handler can interrupt the wait.
            while (OperatingSystem.IsWindows() ? !IsClosedOnWindows() : WaitForHangup(Timeout.Infinite) == 0)
            {
                Thread.Sleep(WatchIntervalMs);
            }

            gone();
        }
    }

    /// <summary>Blocks until the reader has taken everything that was written.</summary>
    /// <exception cref="IOException">The reader is gone, and has left data in the pipe.</exception>
    public static void Drain(CancellationToken cancellationToken)
    {
        if (OperatingSystem.IsWindows())
        {
            // FlushFileBuffers returns when a pipe is empty.
            Task flush = Task.Run(() => RandomAccess.FlushToDisk(WindowsConsole.Output), CancellationToken.None);
            Task.WaitAny([flush, Task.Delay(Timeout.Infinite, cancellationToken)], CancellationToken.None);
            Task.WaitAny([flush], Grace);
            flush.WaitAsync(cancellationToken).GetAwaiter().GetResult();

            // A reader that closes before the flush discards its unread data, which also empties the pipe.
            if (IsClosedOnWindows())
            {
                throw new IOException("Broken pipe", CommandStreams.BrokenPipeWindows);
            }

            return;
        }

        // Linux has no event for an empty pipe.
        var sinceInterrupt = new Stopwatch();
        for (int polls = 0; ; polls++)
        {
            short events = WaitForHangup(polls < QuickPolls ? Math.Min(polls, 1) : SlowPollMs);
            bool isSocket = Control(StandardDescriptor.Output, UnreadInSocket, out int unread) == 0;
            if (isSocket)
            {
                // Closing a socket discards its unread data, and reports that as an error.
                unread += WaitForHangup(0) & PollError;
            }
            else if (Control(StandardDescriptor.Output, UnreadInPipe, out unread) != 0)
            {
                throw new IOException($"cannot tell whether the output was read: {Marshal.GetLastPInvokeErrorMessage()}");
            }

            if (unread == 0)
            {
                return;
            }

            if (events != 0)
            {
                throw new IOException("Broken pipe", CommandStreams.BrokenPipeUnix);
            }

            if (cancellationToken.IsCancellationRequested)
            {
                sinceInterrupt.Start();
            }

            if (sinceInterrupt.Elapsed > Grace)
            {
                throw new OperationCanceledException(cancellationToken);
            }
        }
    }

    private static bool IsClosedOnWindows()
    {
        uint[] pipe = new uint[PipeInformationFields];
        uint status = NtQueryInformationFile(WindowsConsole.Output, new nint[2], pipe, pipe.Length * sizeof(uint), PipeInformationClass);
        return status == PipeDisconnected || pipe[PipeStateField] == PipeClosing;
    }

    private static short WaitForHangup(int timeoutMs)
    {
        var request = new UnixPipe.PollRequest(StandardDescriptor.Output, NoEvent, 0);
        return UnixPipe.Poll(ref request, 1, timeoutMs) > 0 ? request.Returned : default;
    }

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(int descriptor, nuint request, out int value);

    [LibraryImport("kernel32")]
    private static partial int GetFileType(SafeFileHandle file);

    [LibraryImport("ntdll")]
    private static partial uint NtQueryInformationFile(
        SafeFileHandle file, [Out] nint[] statusBlock, [Out] uint[] information, int length, int informationClass);
}
