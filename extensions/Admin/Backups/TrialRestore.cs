using System.ComponentModel;
using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;
using Wiber.Protocol.Files;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Backups;

/// <summary>Restores a backup into a temporary directory, so that verification and restore cannot disagree.</summary>
internal static class TrialRestore
{
    /// <summary>Covers the preallocated log segments.</summary>
    private const long OverheadBytes = 256 * 1024 * 1024;

    /// <summary>The node is never started, so the port is not used.</summary>
    private const string Config = """
        [cluster]
        name = "trial"
        data = "data"
        [[node]]
        id = "n1"
        host = "127.0.0.1"
        port = 9101
        """;

    /// <summary>Returns null if the backup was restored, or the reason why this machine cannot try.</summary>
    /// <exception cref="BackupException">The restore failed.</exception>
    public static async Task<string?> RunAsync(BackupFile backup, long bytes, CancellationToken cancellationToken)
    {
        string executable;
        string folder;
        try
        {
            var file = new FileInfo(backup.Path);
            if ((file.ResolveLinkTarget(returnFinalTarget: true) ?? file) is not FileInfo { Exists: true, Length: > 0 })
            {
                return "a pipe cannot be read twice; save the backup to a file";
            }

            // Twice the size, because a running node may share the disk.
            long needed = (2 * bytes) + OverheadBytes;
            if (new DriveInfo(Path.GetTempPath()).AvailableFreeSpace < needed)
            {
                return $"it needs {Quantity.RoughBytes(needed)} of free space in {Path.GetTempPath()}; "
                    + "set TMPDIR (TMP on Windows) to another directory";
            }

            executable = NodeExecutable.Locate();
            if (!await CanRunAsync(executable, cancellationToken).ConfigureAwait(false))
            {
                return $"{executable} does not run on this machine";
            }

            folder = Directory.CreateTempSubdirectory("wiber-verify-").FullName;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or ArgumentException or Win32Exception)
        {
            // DriveInfo throws ArgumentException for a network share.
            return error.Message;
        }

        try
        {
            string path = Path.Combine(folder, ClusterConfig.DefaultFileName);
            await File.WriteAllTextAsync(path, Config, cancellationToken).ConfigureAwait(false);
            await new OfflineBackups(ClusterConfig.Load(path), executable) { RestoreOptions = new() { As = RestoreMode.Copy } }
                .RestoreAsync(backup, cancellationToken).ConfigureAwait(false);
            return null;
        }
        finally
        {
            SharedFile.DeleteFolder(folder);
        }
    }

    /// <summary>A portable node may lack its runtime, which must not count against the backup.</summary>
    private static async Task<bool> CanRunAsync(string executable, CancellationToken cancellationToken)
    {
        ProcessStartInfo start = NodeExecutable.StartOf(executable);
        start.ArgumentList.Add("--version");
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using Process process = Process.Start(start)!;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        await process.WaitForExitAsync(cancellationToken).ConfigureAwait(false);
        return process.ExitCode == 0;
    }
}
