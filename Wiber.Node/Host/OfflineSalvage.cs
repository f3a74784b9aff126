using Wiber.Node.Background.Backups;
using Wiber.Node.Background.Salvaging;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Backups;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Host;

/// <summary><c>wiber-node --salvage SOURCE FILE</c>. It needs no cluster.toml, and no write access to the source.</summary>
internal static class OfflineSalvage
{
    /// <summary><c>OfflineBackups</c> deletes this folder if it has killed the process.</summary>
    private const string WorkSuffix = ".salvage" + BackupFile.TemporarySuffix;

    public static async Task<int> RunAsync(string source, string target)
    {
        try
        {
            BackupSummary backup = await WriteAsync(source, BackupFile.ForNew(target, "salvaged", DateTimeOffset.UtcNow));
            Console.WriteLine(string.Join(Environment.NewLine, [$"{backup.Path}: {backup.Bytes} bytes", .. backup.Manifest.Lost!]));
            return ExitCode.Done;
        }
        catch (Exception exception) when (ExitCode.Of(exception) is not null || exception is ArchiveCorruptException)
        {
            await Console.Error.WriteLineAsync(exception.Message);
            return ExitCode.Failed;
        }
    }

    public static async Task<BackupSummary> WriteAsync(string source, BackupFile target)
    {
        await using FileStream? locked = LockFolder(source);
        using var salvage = new Salvage(target.Path + WorkSuffix, SpaceLedger.Unlimited, CancellationToken.None);
        BackupContent content = Directory.Exists(source) ? salvage.OfFolder(source) : await salvage.OfBackupAsync(source);
        return await BackupWriter.WriteFileAsync(content, target, CancellationToken.None);
    }

    /// <summary>Takes the lock of <see cref="NodeLock"/> without creating or writing its file.</summary>
    private static FileStream? LockFolder(string source)
    {
        string path = NodeFiles.LockFile(source);
        try
        {
            return File.Exists(path) ? File.Open(path, FileMode.Open, FileAccess.Read, FileShare.None) : null;
        }
        catch (IOException exception)
        {
            throw new BackupException($"cannot lock {source}: its node is running; stop the node, or salvage it online", exception);
        }
    }
}
