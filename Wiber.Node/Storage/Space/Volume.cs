using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Wiber.Node.Storage.Space;

/// <summary>The size of the file system that holds a folder.</summary>
/// <param name="FreeBytes">The bytes that this process can still allocate.</param>
/// <param name="TotalBytes">The capacity.</param>
internal readonly partial record struct Volume(long FreeBytes, long TotalBytes)
{
    /// <summary>Measures the file system of a folder, or of its nearest ancestor that exists.</summary>
    /// <returns>Null if the file system reports no size.</returns>
    public static Volume? Measure(string folder)
    {
        while (!Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent)
        {
            folder = parent;
        }

        try
        {
            Volume volume = OperatingSystem.IsWindows() ? MeasureOnWindows(folder) : MeasureOnUnix(folder);
            return volume is { TotalBytes: > 0, FreeBytes: >= 0 } ? volume : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static Volume MeasureOnUnix(string folder)
    {
        var drive = new DriveInfo(folder);
        return new Volume(drive.AvailableFreeSpace, drive.TotalSize);
    }

    /// <summary><see cref="DriveInfo"/> accepts only drive letters there, so it misses network shares and mounted folders.</summary>
    [SupportedOSPlatform("windows")]
    private static Volume MeasureOnWindows(string folder) =>
        GetDiskFreeSpace(Path.EndsInDirectorySeparator(folder) ? folder : folder + '\\', out long free, out long total, out _)
            ? new Volume(free, total)
            : default;

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", StringMarshalling = StringMarshalling.Utf16)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetDiskFreeSpace(string folder, out long available, out long total, out long free);
}
