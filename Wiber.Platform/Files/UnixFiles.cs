using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Platform.Files;

/// <summary>What the framework does not do with files: syncing a folder, syncing to the end on macOS, and owners.</summary>
internal static class UnixFiles
{
    private const int NotPermitted = 1;
    private const int Interrupted = 4;
    private const int AccessDenied = 13;
    private const int ReadOnly = 0;
    private const int CloseOnExecLinux = 0x80000;
    private const int CloseOnExecMac = 0x1000000;
    private const int FullSyncMac = 51;
    private const int DiskFailed = 5;

    /// <summary>statx(2): user and group, and where they lie in its answer, on every kind of processor.</summary>
    private const uint OwnerMask = 0x18;
    private const int CurrentFolder = -100;
    private const int StatusBytes = 256;
    private const int UserOffset = 20;
    private const int GroupOffset = 24;

    /// <summary>glibc has statx(2) from version 2.28, and musl from 1.2.5.</summary>
    public static bool HasFileStatus { get; } = NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "statx", out _);

    /// <summary>Opens a file for reading, without the shared flock(2) that the framework takes.</summary>
    /// <exception cref="IOException">Its HResult is the error number, as in the framework.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller may not read the file.</exception>
    [UnsupportedOSPlatform("windows")]
    public static SafeFileHandle OpenUnlocked(string path)
    {
        int descriptor = open(path, ReadOnly | (OperatingSystem.IsLinux() ? CloseOnExecLinux : CloseOnExecMac));
        if (descriptor >= 0)
        {
            return new SafeFileHandle(descriptor, ownsHandle: true);
        }

        int error = Marshal.GetLastPInvokeError();
        string message = $"cannot open {path}: {Marshal.GetPInvokeErrorMessage(error)}";
        throw error is NotPermitted or AccessDenied ? new UnauthorizedAccessException(message) : new IOException(message, error);
    }

    /// <summary>fsync(2) of a folder, which the framework cannot open; returns 0 or the error number.</summary>
    [UnsupportedOSPlatform("windows")]
    public static int SyncFolder(string path)
    {
        int descriptor = open(path, ReadOnly | (OperatingSystem.IsLinux() ? CloseOnExecLinux : CloseOnExecMac));
        if (descriptor < 0)
        {
            return Marshal.GetLastPInvokeError();
        }

        using var folder = new SafeFileHandle(descriptor, ownsHandle: true);
        return Sync(folder);
    }

    /// <summary>
    /// fsync(2); returns 0 or the error number. On macOS that leaves the data in the memory of the drive, and F_FULLFSYNC does not;
    /// but not every file system has it (fcntl(2) there).
    /// </summary>
    [UnsupportedOSPlatform("windows")]
    public static int Sync(SafeFileHandle file)
    {
        int? full = OperatingSystem.IsMacOS() ? Repeat(() => fcntl(file, FullSyncMac)) : null;
        return full is 0 or DiskFailed ? full.Value : Repeat(() => fsync(file));
    }

    private static int Repeat(Func<int> call)
    {
        while (call() != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error;
            }
        }

        return 0;
    }

    /// <summary>Returns the user ID of a file's owner, or null if the file is missing or the system lacks statx.</summary>
    [SupportedOSPlatform("linux")]
    public static uint? FindOwner(string path)
    {
        byte[] status = new byte[StatusBytes];
        return HasFileStatus && statx(CurrentFolder, path, 0, OwnerMask, status) == 0
            ? BinaryPrimitives.ReadUInt32LittleEndian(status.AsSpan(UserOffset))
            : null;
    }

    /// <summary>Gives a file the owner of another one, if this process may; on Linux only.</summary>
    [UnsupportedOSPlatform("windows")]
    public static void CopyOwner(string from, string to)
    {
        byte[] status = new byte[StatusBytes];
        if (OperatingSystem.IsLinux() && HasFileStatus && statx(CurrentFolder, from, 0, OwnerMask, status) == 0)
        {
            // Whoever is not root keeps the file as his own.
            _ = chown(
                to,
                BinaryPrimitives.ReadUInt32LittleEndian(status.AsSpan(UserOffset)),
                BinaryPrimitives.ReadUInt32LittleEndian(status.AsSpan(GroupOffset)));
        }
    }

    [DllImport("libc", SetLastError = true)]
    private static extern int open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", SetLastError = true)]
    private static extern int fsync(SafeFileHandle file);

    [DllImport("libc", SetLastError = true)]
    private static extern int fcntl(SafeFileHandle file, int command);

    [DllImport("libc")]
    private static extern int statx(
        int folder, [MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags, uint mask, byte[] status);

    [DllImport("libc")]
    private static extern int chown([MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint user, uint group);
}
