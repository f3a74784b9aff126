using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Wiber.LinkEmulator;

/// <summary>The Linux system calls that .NET does not offer.</summary>
internal static class Libc
{
    private const int FifoPolicy = 1;

    /// <summary>Keeps busy nodes from delaying the calling thread. Containers may deny this, which only adds jitter.</summary>
    public static void RequestRealTimePriority() => _ = SetScheduler(0, FifoPolicy, 1);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    public static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    public static extern int Control(SafeFileHandle file, nuint request, byte[] argument);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    public static extern int Control(SafeFileHandle file, nuint request, nint argument);

    [DllImport("libc", EntryPoint = "read")]
    public static extern nint Read(SafeFileHandle file, byte[] buffer, nint count);

    [DllImport("libc", EntryPoint = "write")]
    public static extern nint Write(SafeFileHandle file, byte[] buffer, nint count);

    [DllImport("libc", EntryPoint = "ppoll")]
    public static extern int Poll(ref PollEntry entries, nint count, in Interval timeout, nint signals);

    [DllImport("libc", EntryPoint = "sched_setscheduler")]
    private static extern int SetScheduler(int thread, int policy, in int priority);

    public readonly record struct PollEntry(int Descriptor, short Events, short ReturnedEvents = 0);

    public readonly record struct Interval(nint Seconds, nint Nanoseconds);
}
