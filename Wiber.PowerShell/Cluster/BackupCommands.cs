using System.Management.Automation;
using Wiber.Admin;
using Wiber.Admin.Backups;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Parameters;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Cluster;

/// <summary>Backs up a running cluster to a single file.</summary>
/// <remarks>
/// The backup is a consistent snapshot as of one log entry, and includes everything acknowledged before it: topics, messages with their
/// offsets, IDs and timestamps, consumer groups with their offsets, and deduplication state. It is taken from a follower if one is
/// available. The checksums are verified on disk before the file gets its final name. An existing file is never overwritten. Use
/// Restore-WiberCluster to create a new cluster from the backup.
/// </remarks>
/// <example>
/// <code>Backup-WiberCluster ./before-upgrade.wiberbackup</code>
/// Backs up the current cluster to the specified file.
/// </example>
/// <example>
/// <code>Backup-WiberCluster . -Node n2</code>
/// Backs up from node n2 to the current directory. The generated file name contains the cluster name and the time.
/// </example>
[Cmdlet(VerbsData.Backup, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Low)]
[OutputType(typeof(WiberBackup))]
public sealed class BackupWiberClusterCommand : ClusterCommand
{
    /// <summary>Specifies the backup file to create, or a directory for it.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Path { get; set; } = "";

    /// <summary>Specifies the node to back up from. Default: a follower.</summary>
    [Parameter]
    [ArgumentCompleter(typeof(NodeCompleter))]
    [NoScriptBlock]
    [ValidateNotNullOrEmpty]
    public string? Node { get; set; }

    /// <summary>Reads the data directory of a stopped node on this machine. Requires -Node.</summary>
    [Parameter]
    public SwitchParameter Offline { get; set; }

    /// <summary>
    /// Specifies what the backup includes. Linearizable includes everything acknowledged so far. Local saves the node's whole log,
    /// and works without a quorum.
    /// </summary>
    [Parameter]
    public ReadConsistency Consistency { get; set; } = ReadConsistency.Linearizable;

    /// <summary>
    /// If the data is corrupt, saves everything that is readable, and lists the lost offsets in the Lost property. The
    /// source is not changed.
    /// </summary>
    [Parameter]
    public SwitchParameter Salvage { get; set; }

    /// <summary>Specifies the backup file or data directory to salvage, instead of the cluster. Requires -Salvage.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string? From { get; set; }

    /// <summary>
    /// Specifies how many generated backups of this cluster remain in the directory after the backup. Files without this cluster's id
    /// are never deleted. Default: all.
    /// </summary>
    [Parameter]
    [ValidateRange(1, int.MaxValue)]
    public int? Keep { get; set; }

    internal override void ProcessInput()
    {
        if (Keep is not null)
        {
            BackupRotation.RequireApplicable(ResolvePath(Path), Salvage);
        }

        if (From is not null && (!Salvage || Offline || Node is not null))
        {
            throw CommandException.InvalidArgument("-From requires -Salvage", "Specify -Salvage, without -Node and -Offline.");
        }

        ClusterConnection? connection = From is null ? Connect() : null;

        // Rotation selects files by the cluster's name, so it cannot use a default.
        string name = connection is null
            ? "salvaged"
            : connection.Config?.Name ?? (Keep is null ? "wiber" : Await(connection.DiscoverAsync).Name);
        BackupFile file = BackupFile.ForNew(ResolvePath(Path), name, DateTimeOffset.UtcNow)
            .WithProgress(ProgressOf("Backing up"));
        if (ShouldProcess(file.Path, $"Back up the cluster of {connection?.ConfigOrAddresses ?? From}"))
        {
            BackupSummary backup = connection is null ? SalvageOffline(ResolvePath(From!), file)
                : Offline ? BackUpOffline(connection.RequireConfig(), file)
                : Await(token => Salvage
                    ? connection.Client.SalvageAsync(file, Node, Consistency, token)
                    : connection.Client.BackupAsync(file, Node, Consistency, token));
            if (Keep is { } count)
            {
                Await(token => BackupRotation.ApplyAsync(backup, count, Detail, token));
            }

            WriteObject(new WiberBackup(backup));
            if (backup.Manifest.Lost is { Count: > 0 })
            {
                WriteWarning("The backup is incomplete. Its Lost property lists the lost offsets.");
            }
        }
    }

    private BackupSummary SalvageOffline(string source, BackupFile file) =>
        Await(token => OfflineBackups.SalvageAsync(source, file, token));

    private BackupSummary BackUpOffline(ClusterConfig config, BackupFile file)
    {
        string id = Node ?? throw CommandException.InvalidArgument(
            "-Offline requires -Node", "Specify the node whose data directory is backed up.");
        NodeConfig node = config.FindNode(id) ?? throw CommandException.UnknownNode(id, config.Nodes.Select(each => each.Id));
        return Salvage
            ? SalvageOffline(node.DataDirectory, file)
            : Await(token => new OfflineBackups(config).BackupAsync(node, file, token));
    }
}

/// <summary>Verifies that a backup can be restored.</summary>
/// <remarks>
/// Verifies every checksum, and then restores the backup into a temporary directory. That needs wiber-node and disk space;
/// without them, the cmdlet fails.
/// Returns the backup if it is intact. Otherwise, the cmdlet reports an error with the position of the corruption.
/// </remarks>
/// <example>
/// <code>Test-WiberBackup ./saved.wiberbackup</code>
/// Verifies one backup.
/// </example>
/// <example>
/// <code>Get-ChildItem *.wiberbackup | Test-WiberBackup</code>
/// Verifies all backups in the current directory.
/// </example>
[Cmdlet(VerbsDiagnostic.Test, "WiberBackup")]
[OutputType(typeof(WiberBackup))]
public sealed class TestWiberBackupCommand : WiberCommand
{
    /// <summary>Specifies the backup file.</summary>
    [Parameter(Mandatory = true, Position = 0, ValueFromPipeline = true, ValueFromPipelineByPropertyName = true)]
    [ValidateNotNullOrEmpty]
    public string Path { get; set; } = "";

    /// <summary>Skips the restore. RestoreTested is then false.</summary>
    [Parameter]
    public SwitchParameter ChecksumsOnly { get; set; }

    internal override void ProcessInput()
    {
        BackupFile file = new BackupFile(ResolvePath(Path)).WithProgress(ProgressOf("Verifying"));
        BackupSummary backup = Await(token => ChecksumsOnly ? file.VerifyAsync(token) : OfflineBackups.VerifyAsync(file, token));
        WriteObject(new WiberBackup(backup) { RestoreTested = !ChecksumsOnly });
    }
}

/// <summary>Creates a new cluster from a backup.</summary>
/// <remarks>
/// Verifies the whole backup, then creates the data directory of the first node in cluster.toml from it, on this machine. First start the
/// nodes of other hosts with empty data directories. With the restored node, they bootstrap a new cluster that continues after the backup.
/// The cluster name and nodes come from cluster.toml, not from the backup. The cmdlet fails if a node in cluster.toml already has data on
/// this machine, or if it finds newer data than the backup's.
/// </remarks>
/// <example>
/// <code>Restore-WiberCluster ./saved.wiberbackup -As Copy -Config ./copy/cluster.toml</code>
/// Restores a copy of the cluster. To start the copy, run Start-WiberCluster -Config ./copy/cluster.toml.
/// </example>
/// <example>
/// <code>Restore-WiberCluster ./saved.wiberbackup -As Copy -Config ./copy/cluster.toml -WhatIf</code>
/// Shows what would be restored, without restoring it.
/// </example>
[Cmdlet(VerbsData.Restore, "WiberCluster", SupportsShouldProcess = true, ConfirmImpact = ConfirmImpact.Medium)]
[OutputType(typeof(WiberBackup))]
public sealed class RestoreWiberClusterCommand : ClusterCommand, IDynamicParameters
{
    private readonly RestoreParameters _restore = new();

    /// <summary>Specifies the backup file.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Path { get; set; } = "";

    object IDynamicParameters.GetDynamicParameters() => _restore;

    internal override void ProcessInput()
    {
        ClusterConfig config = Connect().RequireConfig();
        BackupFile file = new BackupFile(ResolvePath(Path)).WithProgress(ProgressOf("Restoring"));
        if (ShouldProcess($"cluster of {config.FilePath}", $"Restore from {file.Path}"))
        {
            Await(token => new OfflineBackups(config) { Warn = Warn, RestoreOptions = _restore.ToOptions() }.RestoreAsync(file, token));
            WriteObject(new WiberBackup(Await(file.VerifyAsync)) { RestoreTested = true });
        }
    }
}
