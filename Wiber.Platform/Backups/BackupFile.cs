using System.Globalization;
using Wiber.Platform.Files;
using Wiber.Platform.Security;

namespace Wiber.Platform.Backups;

/// <summary>
/// Represents a backup file. The file appears under its final name only after it is complete, verified and flushed to disk.
/// </summary>
/// <param name="path">The path of the file.</param>
internal sealed class BackupFile(string path)
{
    /// <summary>
    /// The suffix of a backup that is still being written. Such a file can be deleted if no backup is in progress.
    /// </summary>
    public const string TemporarySuffix = ".new";

    /// <summary>The media type of a backup response.</summary>
    public const string MediaType = "application/vnd.wiber.backup";

    internal const string Extension = ".wiberbackup";
    internal const string StampFormat = "yyyyMMdd'T'HHmmss'Z'";

    private const int BufferBytes = 256 * 1024;

    /// <summary>Gets the path of the file.</summary>
    public string Path { get; } = path;

    /// <summary>Receives the progress of operations on this file; null if there is no receiver.</summary>
    internal Action<ProgressReport>? Progress { get; private init; }

    /// <summary>
    /// Returns the backup file for a path that the user specified: the file itself, or a new file in that directory.
    /// </summary>
    /// <param name="target">A file path or an existing directory.</param>
    /// <param name="cluster">The cluster name.</param>
    /// <param name="now">The time to include in a generated file name.</param>
    /// <exception cref="IOException">The file already exists.</exception>
    public static BackupFile ForNew(string target, string cluster, DateTimeOffset now)
    {
        string stamp = now.UtcDateTime.ToString(StampFormat, CultureInfo.InvariantCulture);
        if (System.IO.Path.EndsInDirectorySeparator(target))
        {
            Directory.CreateDirectory(target);
        }

        string path = Directory.Exists(target)
            ? System.IO.Path.Combine(target, $"{cluster}-{stamp}{Extension}")
            : target;
        return File.Exists(path)
            ? throw new IOException($"{path} already exists, and a backup never overwrites a file; choose another name")
            : new BackupFile(System.IO.Path.GetFullPath(path));
    }

    /// <summary>Returns the same file with a callback for the progress of writing, verifying and restoring it.</summary>
    /// <param name="report">The callback. It is called frequently, and can run on any thread.</param>
    public BackupFile WithProgress(Action<ProgressReport> report) => new(Path) { Progress = report };

    /// <summary>Writes a backup to a temporary file, verifies it on disk, and renames it.</summary>
    /// <param name="write">A function that writes the backup.</param>
    /// <param name="cancellationToken">The token to cancel the operation. No partial file is left.</param>
    /// <returns>A summary of the backup.</returns>
    /// <exception cref="BackupException">The written data is not a complete backup.</exception>
    /// <exception cref="IOException">The file cannot be written.</exception>
    public async Task<BackupSummary> WriteAsync(
        Func<Stream, CancellationToken, Task> write, CancellationToken cancellationToken = default)
    {
        string temporary = Path + TemporarySuffix;
        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,

                // No reader may open the file before it has its ACL.
                Share = OperatingSystem.IsWindows() ? FileShare.None : FileShare.Read,
                BufferSize = BufferBytes,
                Options = FileOptions.Asynchronous | FileOptions.SequentialScan,
            };
            if (!OperatingSystem.IsWindows())
            {
                // It holds what the data folders hold, which are closed to others too.
                options.UnixCreateMode =
                    UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;
            }

            var file = new FileStream(temporary, options);
            await using (file.ConfigureAwait(false))
            {
                if (OperatingSystem.IsWindows())
                {
                    WindowsAcl.RemoveAllUsers(temporary);
                }

                await write(file, cancellationToken).ConfigureAwait(false);
                await file.FlushAsync(cancellationToken).ConfigureAwait(false);
                DurableFile.Sync(file.SafeFileHandle);
            }

            BackupSummary summary = await new BackupFile(temporary) { Progress = Progress }
                .VerifyAsync(cancellationToken).ConfigureAwait(false);
            DurableFile.Rename(temporary, Path);
            return summary with { Path = Path };
        }
        catch
        {
            File.Delete(temporary);
            throw;
        }
    }

    /// <summary>Reads the whole backup and verifies every checksum.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="BackupException">
    /// The file is not a backup, has an unsupported format, or is corrupt. The message states where.
    /// </exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public async Task<BackupSummary> VerifyAsync(CancellationToken cancellationToken = default)
    {
        FileStream file = OpenRead();
        await using (file.ConfigureAwait(false))
        {
            var reader = new BackupReader(file, Path);
            await reader.ReadManifestAsync(cancellationToken).ConfigureAwait(false);
            while (await reader.ReadAsync(cancellationToken).ConfigureAwait(false) is not null)
            {
                Progress?.Invoke(ProgressReport.OfBytes("verifying", reader.BytesRead, file.CanSeek ? file.Length : null, false));
            }

            return new BackupSummary(Path, reader.BytesRead, reader.Manifest);
        }
    }

    /// <summary>Reads the manifest without verifying the rest of the file.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="BackupException">
    /// The file is not a backup, has an unsupported format, or has a corrupt manifest.
    /// </exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public async Task<BackupManifest> ReadManifestAsync(CancellationToken cancellationToken = default)
    {
        FileStream file = OpenRead();
        await using (file.ConfigureAwait(false))
        {
            return await new BackupReader(file, Path).ReadManifestAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Opens the file for sequential reading.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public FileStream OpenRead() => new(
        Path, FileMode.Open, FileAccess.Read, FileShare.Read, BufferBytes, FileOptions.Asynchronous | FileOptions.SequentialScan);
}

/// <summary>Describes a verified backup.</summary>
/// <param name="Path">The path of the file.</param>
/// <param name="Bytes">The file size.</param>
/// <param name="Manifest">The manifest.</param>
internal sealed record BackupSummary(string Path, long Bytes, BackupManifest Manifest);

/// <summary>
/// The exception that is thrown when a file is not a backup, is corrupt, has an unsupported format, or cannot be created or
/// restored. The message states the file, the position and the problem.
/// </summary>
internal sealed class BackupException(string message, Exception? innerException = null) : Exception(message, innerException);
