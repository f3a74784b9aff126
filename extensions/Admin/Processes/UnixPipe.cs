using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Admin.Processes;

/// <summary>Operations on the descriptor of a pipe. The caller keeps the handle open.</summary>
internal static partial class UnixPipe
{
    /// <summary>The default of fs.pipe-max-size.</summary>
    public const int BytesMaxLinux = 1 << 20;

    private const short Readable = 1;

    /// <summary>EINTR.</summary>
    private const int Interrupted = 4;

    /// <summary>Returns a handle whose disposal leaves the descriptor open.</summary>
    public static SafeFileHandle Borrow(SafeHandle handle) => new(handle.DangerousGetHandle(), ownsHandle: false);

    /// <summary>Returns a copy of the descriptor, which child processes inherit.</summary>
    public static SafeFileHandle CreateInheritable(SafeHandle handle) => new(Dup((int)handle.DangerousGetHandle()), ownsHandle: true);

    /// <summary>Whether a read would return at once, with data or at the end of the stream.</summary>
    public static bool IsReadable(SafeHandle reader, int timeoutMs = 0)
    {
        var request = new PollRequest((int)reader.DangerousGetHandle(), Readable, 0);
        int ready;
        while ((ready = Poll(ref request, 1, timeoutMs)) < 0 && Marshal.GetLastPInvokeError() == Interrupted)
        {
            // A signal handler ran on this thread.
        }

        return ready != 0;
    }

    [LibraryImport("libc", EntryPoint = "dup")]
    private static partial int Dup(int descriptor);

    [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
    public static partial int Poll(ref PollRequest request, nuint count, int timeoutMs);

    public readonly record struct PollRequest(int Descriptor, short Events, short Returned);
}
