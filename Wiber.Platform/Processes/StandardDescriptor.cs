using System.Runtime.InteropServices;

namespace Wiber.Platform.Processes;

/// <summary>
/// Whether a standard stream was given to this process. The number of one that was closed goes to the next file that the runtime
/// opens for itself: reading that would wait for ever, and writing to it would disturb the runtime.
/// </summary>
internal static partial class StandardDescriptor
{
    public const int Input = 0;
    public const int Output = 1;
    public const int Error = 2;

    private const int GetFlags = 1;
    private const int ClosesOnExecute = 1;

    /// <summary>What was there when this program was executed does not close on that; what the runtime opens does.</summary>
    public static bool IsGiven(int descriptor) =>
        OperatingSystem.IsWindows() || (Control(descriptor, GetFlags) & ClosesOnExecute) == 0;

    /// <summary>
    /// Occupies the numbers of closed streams with /dev/null, which does not count as given. Call it before any file is opened.
    /// Otherwise the console writes to the file or socket that gets the number, and a child loses a pipe that gets it, because
    /// Process skips dup2 if the number is already right.
    /// </summary>
    public static void ReserveClosed()
    {
        // The result for a closed descriptor is -1, and open returns the lowest free number.
        for (int descriptor = Input; descriptor <= Error && !OperatingSystem.IsWindows(); descriptor++)
        {
            if (Control(descriptor, GetFlags) < 0)
            {
                // O_RDWR and O_CLOEXEC. File.OpenHandle would also hold a lock on the device.
                _ = Open("/dev/null", 2 | (OperatingSystem.IsLinux() ? 0x80000 : 0x1000000));
            }
        }
    }

    /// <summary>Whether it is a terminal that is still there; one whose window was closed is none.</summary>
    public static bool IsTerminal(int descriptor) => OperatingSystem.IsWindows() || IsATerminal(descriptor) != 0;

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsATerminal(int descriptor);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command);
}
