using System.Management.Automation;
using Wiber.Client.Backups;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Cluster;

/// <summary>The parameters of every cmdlet that restores a backup. They are dynamic, because those cmdlets have different base classes.</summary>
public sealed class RestoreParameters
{
    /// <summary>
    /// Specifies whether the restored cluster replaces the original, and runs its schedules, or is a copy, and pauses them. Required for a
    /// backup with tokens or schedules.
    /// </summary>
    [Parameter]
    [ValidateNotNull]
    public RestoreMode? As { get; set; }

    /// <summary>
    /// Specifies the tokens of the backup that stay valid. Wildcards are allowed. The others are revoked. Required for a replacement with
    /// tokens.
    /// </summary>
    [Parameter]
    [SupportsWildcards]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    [ValidateNotNull]
    public string[]? KeepTokens { get; set; }

    /// <summary>Restores even if a node or a moved data directory is newer than the backup, or a node on another host is down.</summary>
    [Parameter]
    public SwitchParameter AcceptLoss { get; set; }

    internal RestoreOptions ToOptions() => new() { As = As, KeepTokens = KeepTokens, AcceptLoss = AcceptLoss };
}
