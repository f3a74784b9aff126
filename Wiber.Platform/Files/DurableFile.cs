using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Wiber.Platform.Security;
using Wiber.Protocol.Files;

namespace Wiber.Platform.Files;

/// <summary>
/// Writes files atomically and durably. A reader sees either the old or the new contents, even after a power failure, and the
/// new contents are on disk when a method returns.
/// </summary>
internal static class DurableFile
{
    /// <summary>EACCES.</summary>
    private const int NotAllowed = 13;

    /// <summary>EINVAL: what is asked of a file cannot be done with one of its kind.</summary>
    private const int NotSupported = 22;

    /// <summary>
    /// Atomically replaces or creates a file. An existing file keeps its permissions and, if this process is allowed to set it,
    /// its owner; a symbolic link remains a link. The permissions of a new file depend on <paramref name="isSecret"/>.
    /// </summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="content">The complete new contents.</param>
    /// <param name="isSecret">True to make a new file readable only by its owner; false to apply the umask.</param>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to write the file.</exception>
    public static void Replace(string path, ReadOnlySpan<byte> content, bool isSecret = false)
    {
        bool isLink = new FileInfo(path).LinkTarget is not null;
        string target = isLink ? File.ResolveLinkTarget(path, returnFinalTarget: true)!.FullName : path;
        bool isNew = !File.Exists(target);
        Write(target, content, isSecret || !isNew, overwrite: true, keepFrom: isNew ? null : target);
    }

    /// <summary>Atomically creates a new file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="content">The complete contents.</param>
    /// <param name="isSecret">True to make the file readable only by its owner; false to apply the umask.</param>
    /// <exception cref="IOException">The file already exists or cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to write the file.</exception>
    public static void Create(string path, ReadOnlySpan<byte> content, bool isSecret = false) =>
        Write(path, content, isSecret, overwrite: false);

    /// <summary>Atomically replaces a file or link with a new file, which inherits nothing from it.</summary>
    internal static void Overwrite(string path, ReadOnlySpan<byte> content, bool isSecret) =>
        Write(path, content, isSecret, overwrite: true);

    /// <summary>Durably renames a file whose contents have been flushed to disk.</summary>
    /// <param name="from">The current path, in the same directory.</param>
    /// <param name="path">The new path.</param>
    /// <param name="overwrite">True to replace an existing file.</param>
    /// <exception cref="IOException">The destination exists, or a disk error occurred.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to rename the file.</exception>
    public static void Rename(string from, string path, bool overwrite = false)
    {
        SharedFile.Move(from, path, overwrite);
        SyncFolderIfSupported(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>Some directories are writable but not readable, and some network file systems cannot sync directories.</summary>
    internal static void SyncFolderIfSupported(string folder) => Sync(folder, NotAllowed, NotSupported);

    /// <summary>Flushes all data written to a file to stable storage, including the drive's cache.</summary>
    /// <exception cref="IOException">A disk error occurred. The flush must not be retried.</exception>
    public static void Sync(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return;
        }

        // Devices and some network file systems know no sync.
        int error = UnixFiles.Sync(file);
        if (error is not (0 or NotSupported))
        {
            throw new IOException($"cannot sync the file: {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    /// <summary>Flushes a directory, which makes file creations, renames and deletions in it durable.</summary>
    /// <exception cref="IOException">A disk error occurred. The flush must not be retried.</exception>
    public static void SyncFolder(string folder) => Sync(folder);

    /// <summary>Creates a file that only its owner can read.</summary>
    internal static FileStream CreateSecret(string path) => OperatingSystem.IsWindows()
        ? WindowsAcl.CreateOwnerOnly(path)
        : new FileStream(path, new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
        });

    private static void Sync(string folder, params ReadOnlySpan<int> accepted)
    {
        int error = OperatingSystem.IsWindows() ? WindowsFiles.SyncFolder(folder) : UnixFiles.SyncFolder(folder);
        if (error != 0 && !accepted.Contains(error))
        {
            throw new IOException($"{folder}: cannot sync the folder: {Marshal.GetPInvokeErrorMessage(error)}");
        }
    }

    private static void Write(string path, ReadOnlySpan<byte> content, bool isSecret, bool overwrite, string? keepFrom = null)
    {
        string temporary = $"{path}.{Path.GetRandomFileName()}.tmp";
        try
        {
            using (FileStream file = keepFrom is not null && OperatingSystem.IsWindows() ? WindowsAcl.CreateLike(temporary, keepFrom)
                : isSecret ? CreateSecret(temporary)
                : new FileStream(temporary, FileMode.CreateNew, FileAccess.Write))
            {
                file.Write(content);
                if (keepFrom is not null && !OperatingSystem.IsWindows())
                {
                    UnixFiles.CopyOwner(keepFrom, temporary);
                    File.SetUnixFileMode(file.SafeFileHandle, File.GetUnixFileMode(keepFrom));
                }

                file.Flush();
                Sync(file.SafeFileHandle);
            }

            Rename(temporary, path, overwrite);
        }
        finally
        {
            File.Delete(temporary);
        }
    }
}
