using Wiber.Admin.Backups;
using Wiber.Client.Backups;
using Wiber.Client.Configuration;
using Wiber.Platform.Backups;

namespace Wiber.Testing;

/// <summary>Restores a backup as the replacement of a test cluster, which has tokens by default.</summary>
public static class TestRestore
{
    /// <summary>Keeps all tokens and schedules.</summary>
    internal static RestoreOptions Replacement { get; } = new() { As = RestoreMode.Replacement, KeepTokens = ["*"] };

    /// <summary>Restores the folder of the first node.</summary>
    internal static Task RunAsync(ClusterConfig config, BackupFile backup) =>
        new OfflineBackups(config) { RestoreOptions = Replacement }.RestoreAsync(backup);
}
