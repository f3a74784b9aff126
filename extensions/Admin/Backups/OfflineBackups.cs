using System.ComponentModel;
using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;
using Wiber.Protocol.Files;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Backups;

/// <summary>
/// Backs up the data directory of a stopped node, and restores one from a backup. It runs the node executable, which is the
/// only program that knows the on-disk format.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="executablePath">The path of the node executable, or null to locate it with <see cref="NodeExecutable"/>.</param>
internal sealed class OfflineBackups(ClusterConfig config, string? executablePath = null)
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Gets the options of <see cref="RestoreAsync"/>.</summary>
    public RestoreOptions RestoreOptions { get; init; } = new();

    /// <summary>Receives the warnings of a restore.</summary>
    internal Action<string> Warn { get; init; } = _ => { };

    /// <summary>Verifies every checksum in a backup, and then restores it into a temporary directory, which it deletes.</summary>
    /// <param name="backup">The backup.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="BackupException">The backup is corrupt, or it cannot be restored on this machine.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<BackupSummary> VerifyAsync(BackupFile backup, CancellationToken cancellationToken = default)
    {
        BackupSummary summary = await backup.VerifyAsync(cancellationToken).ConfigureAwait(false);
        if (await TrialRestore.RunAsync(backup, summary.Bytes, cancellationToken).ConfigureAwait(false) is { } reason)
        {
            throw new BackupException(
                $"cannot verify that {backup.Path} restores: {reason}; to verify only its checksums, add --checksums-only "
                + "(PowerShell: -ChecksumsOnly)");
        }

        return summary;
    }

    /// <summary>Creates a backup of everything that is readable in corrupt data. The source is not changed.</summary>
    /// <param name="source">The data directory of a stopped node, or a backup file.</param>
    /// <param name="target">The file to create.</param>
    /// <param name="cancellationToken">The token to cancel the operation. No partial file is left.</param>
    /// <returns>A summary of the backup. <see cref="BackupManifest.Lost"/> lists the missing messages.</returns>
    /// <exception cref="BackupException">The node is running, or nothing can be salvaged.</exception>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    public static async Task<BackupSummary> SalvageAsync(string source, BackupFile target, CancellationToken cancellationToken = default)
    {
        ProcessStartInfo start = NodeExecutable.StartOf(NodeExecutable.Locate());
        try
        {
            await RunAsync(start, ["--salvage", source], target, () => DescribeBackup(target), cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            string work = $"{target.Path}.salvage{BackupFile.TemporarySuffix}";
            if (Directory.Exists(work))
            {
                SharedFile.DeleteFolder(work);
                File.Delete(target.Path + BackupFile.TemporarySuffix);
            }
        }

        return await target.VerifyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Backs up a stopped node and verifies the result.</summary>
    /// <param name="node">The node, whose data directory must be on this machine.</param>
    /// <param name="target">The file to create.</param>
    /// <param name="cancellationToken">The token to cancel the operation. No partial file is left.</param>
    /// <exception cref="BackupException">The node is running, has no data, or has corrupt data.</exception>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    public async Task<BackupSummary> BackupAsync(
        NodeConfig node, BackupFile target, CancellationToken cancellationToken = default)
    {
        await RunAsync(node, ["--backup"], target, () => DescribeBackup(target), cancellationToken).ConfigureAwait(false);
        return await target.VerifyAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Restores a backup into the data directory of the first node. When all nodes are then started, the others with empty
    /// directories, they bootstrap a new cluster from it. If the cluster requires tokens and would not accept the default login as an
    /// admin, a new admin token is saved as login.token next to cluster.toml.
    /// </summary>
    /// <param name="backup">The backup.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The directory is left unchanged.</param>
    /// <returns>The node whose directory was restored.</returns>
    /// <exception cref="BackupException">
    /// The backup is corrupt, a node of the cluster already has data on this machine, or <see cref="RestoreOptions"/> lacks a decision.
    /// </exception>
    /// <exception cref="FileNotFoundException">The node executable was not found.</exception>
    public async Task<NodeConfig> RestoreAsync(BackupFile backup, CancellationToken cancellationToken = default)
    {
        RequireNoData(config);
        NodeConfig first = config.Nodes[0];
        string[] work =
        [
            .. RestoreOptions.As is { } mode ? [$"--as={mode}"] : Array.Empty<string>(),
            .. RestoreOptions.KeepTokens is { } names ? [$"--keep-tokens={string.Join(',', names)}"] : Array.Empty<string>(),
            .. RestoreOptions.AcceptLoss ? ["--accept-loss"] : Array.Empty<string>(),
            "--restore",
        ];
        string warnings = await RunAsync(first, work, backup, () => DescribeRestore(backup, first), cancellationToken)
            .ConfigureAwait(false);
        Array.ForEach(warnings.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries), Warn);
        return first;
    }

    /// <exception cref="BackupException">A node of the cluster has data on this machine.</exception>
    internal static void RequireNoData(ClusterConfig cluster)
    {
        if (cluster.Nodes.FirstOrDefault(node => File.Exists(NodeFiles.Identity(node.DataDirectory))) is { } used)
        {
            throw new BackupException(
                $"cannot restore: {used.Id} has data in {used.DataDirectory}, and a restore requires empty data directories; "
                    + "stop all nodes and move their directories away first. That data can be newer than the backup; to keep it, "
                    + $"follow {RecoveryGuide.LostMajority}");
        }
    }

    private static ProgressReport DescribeBackup(BackupFile target) =>
        ProgressReport.OfBytes("copying", new FileInfo(target.Path + BackupFile.TemporarySuffix).Length, null, false);

    /// <summary>The node executable creates its work directory after it has verified the backup.</summary>
    private static ProgressReport DescribeRestore(BackupFile backup, NodeConfig node)
    {
        long total = new FileInfo(backup.Path).Length;
        FileInfo[] files =
        [
            .. new DirectoryInfo(node.DataDirectory).EnumerateDirectories()
                .SelectMany(folder => folder.EnumerateFiles("*", SearchOption.AllDirectories)),
        ];

        // The newest log segment is preallocated, so its length is not progress.
        FileInfo? active = files.Where(file => file.Directory?.Name == "log").MaxBy(file => file.Name, StringComparer.Ordinal);
        long written = files.Where(file => file != active).Sum(file => file.Length);
        return files.Length == 0
            ? new ProgressReport($"verifying {Quantity.RoughBytes(total)}")
            : ProgressReport.OfBytes("restoring", Math.Min(written, total), total, true);
    }

    private static void Report(BackupFile file, Func<ProgressReport> describe)
    {
        ProgressReport report;
        try
        {
            report = describe();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // The files do not exist yet, or were just renamed.
            return;
        }

        file.Progress?.Invoke(report);
    }

    private async Task<string> RunAsync(
        NodeConfig node, string[] work, BackupFile file, Func<ProgressReport> describe, CancellationToken cancellationToken)
    {
        ProcessStartInfo start = NodeExecutable.StartOf(executablePath ?? NodeExecutable.Locate());
        config.PassVariablesTo(start);
        start.WorkingDirectory = Path.GetDirectoryName(config.FilePath) ?? "";
        string[] arguments = ["--id", node.Id, "--config", config.FilePath, "--data-root", config.DataDirectory, .. work];
        ServiceManager? services = ServiceManager.Find(config, node);

        // A restore asks the members that the service has recorded for newer data.
        services?.MarkerOf(node).PassTo(start);
        try
        {
            return await RunAsync(start, arguments, file, describe, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            if (services is not null)
            {
                await services.AssignDataAsync(node, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Runs the node executable, and returns its standard error.</summary>
    private static async Task<string> RunAsync(
        ProcessStartInfo start, string[] arguments, BackupFile file, Func<ProgressReport> describe, CancellationToken cancellationToken)
    {
        start.RedirectStandardError = true;
        start.RedirectStandardOutput = true;
        foreach (string argument in arguments.Append(Path.GetFullPath(file.Path)))
        {
            start.ArgumentList.Add(argument);
        }

        using Process process = Start(start);
        Task<string> output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        Task<string> error = process.StandardError.ReadToEndAsync(CancellationToken.None);
        try
        {
            Task exit = process.WaitForExitAsync(cancellationToken);
            while (await Task.WhenAny(exit, Task.Delay(ReportInterval, CancellationToken.None)).ConfigureAwait(false) != exit)
            {
                Report(file, describe);
            }

            await exit.ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            process.Kill();
            await process.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
            throw;
        }

        await output.ConfigureAwait(false);
        string said = (await error.ConfigureAwait(false)).Trim();
        if (process.ExitCode != 0)
        {
            throw new BackupException(said.Length > 0 ? said : $"{start.FileName} failed with exit code {process.ExitCode}");
        }

        return said;
    }

    private static Process Start(ProcessStartInfo start)
    {
        try
        {
            return Process.Start(start)!;
        }
        catch (Win32Exception error)
        {
            throw new BackupException($"cannot start {start.FileName}: {error.Message}", error);
        }
    }
}
