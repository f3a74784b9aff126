using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Platform.Files;

/// <summary>The file operations of Windows that .NET lacks.</summary>
[SupportedOSPlatform("windows")]
internal static class WindowsFiles
{
    /// <summary>FILE_ADD_FILE, the least right that allows a flush.</summary>
    private const int AddFile = 0x2;

    /// <summary>FILE_FLAG_BACKUP_SEMANTICS, without which a directory cannot be opened.</summary>
    private const int BackupSemantics = 0x0200_0000;

    /// <summary>ERROR_CRC, ERROR_WRITE_FAULT, ERROR_DEVICE_HARDWARE_ERROR and ERROR_IO_DEVICE.</summary>
    private static readonly int[] DeviceErrors = [23, 29, 483, 1117];

    /// <summary>
    /// Flushes a directory, which persists its entries on NTFS (MS-FSA, "Server Requests Flushing Cached Data").
    /// </summary>
    /// <returns>
    /// The error of the device, or 0. Shares and other file systems reject the flush with various other errors.
    /// </returns>
    public static int SyncFolder(string path)
    {
        using SafeFileHandle folder =
            CreateFileW(path, AddFile, FileShare.ReadWrite | FileShare.Delete, 0, FileMode.Open, BackupSemantics, 0);
        int error = folder.IsInvalid || !FlushFileBuffers(folder) ? Marshal.GetLastPInvokeError() : 0;
        return DeviceErrors.Contains(error) ? error : 0;
    }

    [DllImport("kernel32", CharSet = CharSet.Unicode, SetLastError = true)]
    private static extern SafeFileHandle CreateFileW(
        string path, int access, FileShare share, nint security, FileMode disposition, int flags, nint template);

    [DllImport("kernel32", SetLastError = true)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
