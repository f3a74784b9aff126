using System.Runtime.InteropServices;

namespace Wiber.Admin.Processes;

/// <summary>
/// The runtime ignores SIGPIPE, and programs inherit that, so a loop that is piped into <c>head</c> never ends. A handler that does
/// nothing protects this process equally well, and exec resets it to the default action.
/// </summary>
internal static class PipeSignal
{
    private const int Number = 13;

    /// <summary>Affects every program that this process starts afterward, in any way.</summary>
    public static void RestoreForPrograms()
    {
        // Managed code cannot run in a signal handler. getpid is async-signal-safe and has no effect.
        if (!OperatingSystem.IsWindows() && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint handler))
        {
            _ = signal(Number, handler);
        }
    }

    [DllImport("libc")]
    private static extern nint signal(int number, nint handler);
}
