using System.Diagnostics;

namespace Wiber.Platform.Files;

/// <summary>
/// Serializes processes that read, modify and replace a file. The lock is on a second file, because replacing the first one
/// would drop it.
/// </summary>
internal static class FileLock
{
    private const int SharingViolation = unchecked((int)0x80070020);

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    /// <summary>EWOULDBLOCK, or its equivalent on Windows.</summary>
    private static int Locked => OperatingSystem.IsWindows() ? SharingViolation : OperatingSystem.IsLinux() ? 11 : 35;

    /// <summary>Waits for the lock. It is released when the result is disposed or the process ends.</summary>
    /// <exception cref="IOException">The lock was not released in time, or the lock file cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to create the lock file.</exception>
    public static IDisposable Acquire(string path)
    {
        bool isLink = new FileInfo(path).LinkTarget is not null;
        string lockPath = (isLink ? File.ResolveLinkTarget(path, returnFinalTarget: true)!.FullName : path) + ".lock";
        long start = Stopwatch.GetTimestamp();
        long contended = start;
        while (true)
        {
            try
            {
                // With these options, .NET opens the file again if the previous holder deleted it in the meantime.
                return File.OpenHandle(
                    lockPath, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None, FileOptions.DeleteOnClose);
            }
            catch (IOException error) when (error.HResult == Locked && Stopwatch.GetElapsedTime(start) < Timeout)
            {
                contended = Stopwatch.GetTimestamp();
            }
            catch (UnauthorizedAccessException)
                when (OperatingSystem.IsWindows() && Stopwatch.GetElapsedTime(contended) < DeleteTimeout)
            {
                // Windows denies access to a file that is being deleted.
            }

            Thread.Sleep(Interval);
        }
    }
}
