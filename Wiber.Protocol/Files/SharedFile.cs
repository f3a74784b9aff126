using System.Diagnostics;
using System.Text;

namespace Wiber.Protocol.Files;

/// <summary>
/// Reads, renames and deletes files that other processes might have open. Unix allows this. On Windows the methods retry
/// briefly, because readers, virus scanners and indexers release files quickly.
/// </summary>
internal static class SharedFile
{
    private const int AccessDenied = unchecked((int)0x80070005);
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int LockViolation = unchecked((int)0x80070021);

    private static readonly TimeSpan FileTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan FolderTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    /// <summary>Renames a file.</summary>
    /// <param name="from">The current path.</param>
    /// <param name="to">The new path.</param>
    /// <param name="overwrite">True to replace an existing file.</param>
    /// <exception cref="IOException">The destination exists, or another process keeps one of the files open.</exception>
    /// <exception cref="UnauthorizedAccessException">
    /// The caller lacks permission, or another process keeps the destination open.
    /// </exception>
    public static void Move(string from, string to, bool overwrite = false) => Try(() => File.Move(from, to, overwrite));

    /// <summary>Deletes a file if it exists.</summary>
    /// <exception cref="IOException">Another process keeps the file open.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to delete the file.</exception>
    public static void Delete(string path) => Try(() => File.Delete(path));

    /// <summary>Deletes a directory recursively.</summary>
    /// <exception cref="IOException">Another process keeps one of its files open, or the directory does not exist.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to delete the directory.</exception>
    public static void DeleteFolder(string path) => Try(() => Directory.Delete(path, recursive: true));

    /// <summary>Deletes a directory recursively if it exists.</summary>
    public static void DeleteFolderIfExists(string path)
    {
        if (Directory.Exists(path))
        {
            DeleteFolder(path);
        }
    }

    /// <summary>Opens a file for reading without preventing other processes from writing, renaming or deleting it.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static FileStream OpenRead(string path) =>
        new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    /// <summary>Reads a file that a running node might have open. On Windows, <see cref="File.ReadAllBytes"/> would fail.</summary>
    /// <exception cref="IOException">The file cannot be read, or exceeds the limit. A pipe or device has no length to check first.</exception>
    internal static byte[] ReadAllBytes(string path, int bytesMax = int.MaxValue)
    {
        using FileStream file = OpenRead(path);
        using var content = new MemoryStream();
        byte[] buffer = new byte[16 * 1024];
        while (file.Read(buffer) is > 0 and var length)
        {
            if (content.Length + length > bytesMax)
            {
                throw new IOException($"the file is larger than the limit of {bytesMax} bytes");
            }

            content.Write(buffer, 0, length);
        }

        return content.ToArray();
    }

    /// <inheritdoc cref="ReadAllBytes"/>
    internal static string ReadAllText(string path) => Encoding.UTF8.GetString(ReadAllBytes(path));

    /// <summary>Renames a file or directory of new files. Windows denies that while a scanner reads any of them.</summary>
    internal static void MoveNew(string from, string to) => Try(() => Directory.Move(from, to), FolderTimeout);

    private static void Try(Action change, TimeSpan? timeout = null)
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                change();
                return;
            }
            catch (Exception error) when (MayPass(error) && Stopwatch.GetElapsedTime(start) < (timeout ?? FileTimeout))
            {
                Thread.Sleep(Interval);
            }
        }
    }

    /// <summary>Replacing an open file, or renaming its directory, fails with the same error as a missing permission.</summary>
    private static bool MayPass(Exception error) => OperatingSystem.IsWindows()
        && (error is UnauthorizedAccessException || error.HResult is AccessDenied or SharingViolation or LockViolation);
}
