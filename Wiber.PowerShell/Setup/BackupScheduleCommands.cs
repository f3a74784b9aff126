using System.Management.Automation;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.PowerShell.Completion;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Parameters;

namespace Wiber.PowerShell.Setup;

/// <summary>Backs up the cluster every day, and deletes old backups.</summary>
/// <remarks>
/// Installs a Windows scheduled task or a systemd timer on this machine, takes the first backup, and returns the name of the job. The
/// job uses the same cluster.toml and admin token as this cmdlet. An existing schedule for that cluster.toml is replaced. Requires root
/// or an elevated session, unless you specify -User.
/// </remarks>
/// <example>
/// <code>Register-WiberBackup ./backups -WhatIf</code>
/// Shows the job that would run at 03:00 and keep 14 backups.
/// </example>
/// <example>
/// <code>Register-WiberBackup ./backups -Keep 30 -At 22:30 -WhatIf</code>
/// Shows the job that would run at 22:30 and keep 30 backups.
/// </example>
[Cmdlet(VerbsLifecycle.Register, "WiberBackup", SupportsShouldProcess = true)]
[OutputType(typeof(string))]
public sealed class RegisterWiberBackupCommand : ClusterCommand
{
    /// <summary>Specifies the directory for the backups.</summary>
    [Parameter(Mandatory = true, Position = 0)]
    [ValidateNotNullOrEmpty]
    [NoScriptBlock]
    public string Path { get; set; } = "";

    /// <summary>Specifies the number of backups to keep.</summary>
    [Parameter]
    [ValidateRange(1, int.MaxValue)]
    public int Keep { get; set; } = BackupSchedule.KeepDefault;

    /// <summary>Specifies the local time of day, from 00:00 to 23:59.</summary>
    [Parameter]
    [ValidateNotNullOrEmpty]
    [ArgumentCompleter(typeof(NoCompleter))]
    [NoScriptBlock]
    public string At { get; set; } = BackupSchedule.TimeDefault;

    /// <summary>Uses per-user systemd units, which do not require root.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    internal override void ProcessInput()
    {
        var schedule = new BackupSchedule(ServiceManager.Of(Connect().RequireConfig(), User));
        TimeOnly time = BackupSchedule.ParseTime(At);
        string folder = ResolvePath(Path);
        WiberClientOptions options = ClientOptions;
        if (ShouldProcess($"job {schedule.Name}", $"Back up to {folder} daily at {At}, and keep {Keep}"))
        {
            Await(token => schedule.InstallAsync(folder, Keep, time, options, token));
            WriteObject(schedule.Name);
        }
    }
}

/// <summary>Removes the daily backup of the cluster from this machine.</summary>
/// <remarks>Removes the job that Register-WiberBackup installed, and its copy of the token. The backups are kept.</remarks>
/// <example>
/// <code>Unregister-WiberBackup -WhatIf</code>
/// Shows the job that would be removed.
/// </example>
/// <example>
/// <code>Get-WiberCluster | Unregister-WiberBackup -WhatIf</code>
/// Shows the job of the piped cluster.
/// </example>
[Cmdlet(VerbsLifecycle.Unregister, "WiberBackup", SupportsShouldProcess = true)]
public sealed class UnregisterWiberBackupCommand : ClusterCommand
{
    /// <summary>Uses per-user systemd units, which do not require root.</summary>
    [Parameter]
    public SwitchParameter User { get; set; }

    internal override void ProcessInput()
    {
        var schedule = new BackupSchedule(ServiceManager.Of(Connect().RequireConfig(), User));
        WiberClientOptions options = ClientOptions;
        if (ShouldProcess($"job {schedule.Name}", "Remove") && !Await(token => schedule.RemoveAsync(options, token)))
        {
            WriteWarning($"{schedule.Name} was not scheduled");
        }
    }
}
