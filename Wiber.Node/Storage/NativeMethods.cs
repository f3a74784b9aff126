using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Files;

namespace Wiber.Node.Storage;

/// <summary>
/// The system calls that the framework does not offer: reserving space and hearing why not, syncing only what is needed to read
/// the data back, and finding out how much of a file was written.
/// </summary>
[UnsupportedOSPlatform("windows")]
internal static partial class NativeMethods
{
    /// <summary>A file system has no files of that size, so it has no room for one.</summary>
    public const int FileTooLarge = 27;

    private const int Interrupted = 4;
    private const int NoSuchAddress = 6;
    private const int SeekToData = 3;
    private const int SeekToHole = 4;
    private const int NotNeeded = 4;

    private const int EmptyPath = 0x1000;
    private const uint LinkCountMask = 4;
    private const int StatusWords = 64;
    private const int LinkCountWord = 4;

    private const int SetSignal = 10;
    private const int SetLease = 1024;
    private const int WriteLease = 1;
    private const int NoLease = 2;

    /// <summary>SIGURG, which a process ignores by default.</summary>
    private const int IgnoredSignal = 23;

    /// <summary>A file in more pieces is read as a whole.</summary>
    private const int PiecesMax = 1_000;

    /// <summary>
    /// fallocate(2), which also makes the file as long as that; returns 0 or the error number. The framework's own way says nothing
    /// of a quota or of a file system that cannot do it.
    /// </summary>
    [SupportedOSPlatform("linux")]
    public static int Allocate(SafeFileHandle file, long position, long bytes)
    {
        while (FileAllocate(file, 0, position, bytes) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }

        return 0;
    }

    /// <summary>fdatasync(2); returns 0 or the error number.</summary>
    public static int SyncData(SafeFileHandle file)
    {
        while (FileDataSync(file) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }

        return 0;
    }

    /// <summary>posix_fadvise(2) with POSIX_FADV_DONTNEED. It is advice, and whether it is taken makes no difference.</summary>
    [SupportedOSPlatform("linux")]
    public static void Forget(SafeFileHandle file, long position, long bytes) => _ = FileAdvise(file, position, bytes, NotNeeded);

    /// <summary>
    /// Goes from piece to piece of what was ever written, lseek(2) with SEEK_DATA and SEEK_HOLE, and answers where the last one
    /// ends; the length where the file system cannot say.
    /// </summary>
    [SupportedOSPlatform("linux")]
    public static long FindUsedEnd(SafeFileHandle file, long length)
    {
        long end = 0;
        for (int pieces = 0; pieces < PiecesMax; pieces++)
        {
            long data = Seek(file, end, SeekToData);
            if (data < 0)
            {
                return Marshal.GetLastPInvokeError() == NoSuchAddress ? end : length;
            }

            long hole = Seek(file, data, SeekToHole);
            if (hole <= data)
            {
                return length;
            }

            end = hole;
        }

        return length;
    }

    /// <summary>Whether statx(2) reports that no name refers to the file.</summary>
    [SupportedOSPlatform("linux")]
    public static bool IsUnlinked(SafeFileHandle file)
    {
        Span<uint> status = stackalloc uint[StatusWords];
        return UnixFiles.HasFileStatus && FileStatus(file, "", EmptyPath, LinkCountMask, status) == 0
            && (status[0] & LinkCountMask) != 0 && status[LinkCountWord] == 0;
    }

    /// <summary>
    /// Whether no process has the file open through another handle, which is the condition for a write lease of fcntl(2). An open
    /// during the lease sends a signal, and the default one would end the process.
    /// </summary>
    [SupportedOSPlatform("linux")]
    public static bool IsOnlyHandle(SafeFileHandle file) =>
        Control(file, SetSignal, IgnoredSignal) == 0 && Control(file, SetLease, WriteLease) == 0 && Control(file, SetLease, NoLease) == 0;

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int FileStatus(SafeFileHandle file, string path, int flags, uint mask, Span<uint> status);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(SafeFileHandle file, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FileAllocate(SafeFileHandle file, int mode, long position, long bytes);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int FileAdvise(SafeFileHandle file, long position, long bytes, int advice);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FileDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long Seek(SafeFileHandle file, long position, int whence);
}
