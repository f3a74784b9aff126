using System.Runtime.Versioning;
using Wiber.Admin.Services;
using Wiber.Platform;
using Wiber.Platform.Security;

namespace Wiber.Tui.Workers;

/// <summary>Runs workers as Windows services. Each has a virtual account, because LocalService can read the nodes' data and keys.</summary>
[SupportedOSPlatform("windows")]
internal sealed class WindowsWorkers : IWorkerServices
{
    /// <summary>ERROR_SERVICE_LOGON_FAILED.</summary>
    private const int LogonFailed = 1069;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public string Root => Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.ProgramFiles), "Wiber", "services");

    public void RequirePrivileges()
    {
        if (!Environment.IsPrivilegedProcess)
        {
            throw new SetupException(WindowsServices.NotElevated);
        }
    }

    public Task<string?> ChooseAccountAsync(WorkerFiles files, string? requested, CancellationToken cancellationToken) =>
        Task.FromResult<string?>(requested ?? WindowsServiceRegistry.Read(files.Service)?.Account ?? $@"NT SERVICE\{files.Service}");

    public async Task<WorkerServiceState?> FindAsync(WorkerFiles files, CancellationToken cancellationToken)
    {
        string? state = await WindowsServices.QueryAsync(files.Service, cancellationToken) switch
        {
            (null, _) => null,
            (_, true) => "failed",
            ("STOPPED", _) => "stopped",
            ("STOP_PENDING", _) => "stopping",

            // Only administrators can see the marker.
            ("RUNNING", _) when File.Exists(files.ReadyMarker) || !Environment.IsPrivilegedProcess => "running",
            _ => "starting",
        };
        return state is null ? null : new WorkerServiceState(state, WindowsServiceRegistry.Read(files.Service)?.Account, files.Log);
    }

    public async Task<string?> StartAsync(WorkerFiles files, string[] host, string? account, CancellationToken cancellationToken)
    {
        // An unchanged account is omitted, so that it keeps the password that an administrator has entered.
        InstalledService? installed = WindowsServiceRegistry.Read(files.Service);
        bool keepsAccount = string.Equals(installed?.Account, account, StringComparison.OrdinalIgnoreCase);
        if (installed is null || !keepsAccount || !installed.Command.SequenceEqual(host))
        {
            string[] logon = keepsAccount ? [] : ["obj=", account!];
            await ControlAsync(
                [installed is null ? "create" : "config", files.Service, "binPath=", WindowsServices.CommandLineOf(host), "start=", "auto", .. logon],
                cancellationToken);
        }

        await GrantAsync(files, account!, cancellationToken);
        await ControlAsync(["failure", files.Service, "reset=", "60", "actions=", "restart/5000"], cancellationToken);

        // The manager may have restarted a failed worker meanwhile. That process would not write the marker again.
        await StopAsync(files, cancellationToken);
        File.Delete(files.ReadyMarker);
        ServiceTool start = await ServiceTool.RunAsync("sc.exe", ["start", files.Service], cancellationToken);

        // The host exits if its worker is not ready in time.
        string? state;
        while ((state = (await FindAsync(files, cancellationToken))?.State) == "starting")
        {
            await Task.Delay(PollInterval, cancellationToken);
        }

        // Wiber does not grant the right, because a group policy that assigns it would revoke it again.
        return state == "running" ? null
            : start.ExitCode == LogonFailed
                ? $"{account} cannot log on (error {LogonFailed}); grant it \"Log on as a service\" in secpol.msc or by group "
                    + "policy, and check its password, or for a gMSA, that this computer may retrieve the password"
            : start.ExitCode != 0 ? start.Text
            : new WorkerLog(files.Log).ReadEnd();
    }

    public async Task StopAsync(WorkerFiles files, CancellationToken cancellationToken)
    {
        // The host kills a worker that exceeds its shutdown grace.
        while ((await WindowsServices.QueryAsync(files.Service, cancellationToken)).State is { } state and not "STOPPED")
        {
            if (state == "RUNNING" && await ServiceTool.RunAsync("sc.exe", ["stop", files.Service], cancellationToken) is { ExitCode: not 0 } stop
                && (await WindowsServices.QueryAsync(files.Service, cancellationToken)).State == state)
            {
                throw new SetupException($"cannot stop {files.Service}: {stop.Text}");
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    public async Task RemoveAsync(WorkerFiles files, CancellationToken cancellationToken)
    {
        await StopAsync(files, cancellationToken);
        await ControlAsync(["delete", files.Service], cancellationToken);
    }

    private static Task<string> ControlAsync(string[] arguments, CancellationToken cancellationToken) =>
        ServiceTool.SucceedAsync("sc.exe", arguments, cancellationToken);

    private static async Task GrantAsync(WorkerFiles files, string account, CancellationToken cancellationToken)
    {
        // icacls knows neither the service manager's names of built-in accounts, nor its prefix for local ones.
        string trustee = account.ToUpperInvariant() switch
        {
            "LOCALSYSTEM" => "*S-1-5-18",
            @"NT AUTHORITY\LOCALSERVICE" => "*S-1-5-19",
            @"NT AUTHORITY\NETWORKSERVICE" => "*S-1-5-20",
            ['.', '\\', ..] => Environment.MachineName + account[1..],
            _ => account,
        };
        Directory.CreateDirectory(files.Logs);
        WindowsAcl.RemoveAllUsers(files.Logs);
        await ServiceTool.SucceedAsync("icacls.exe", [files.Logs, "/grant", $"{trustee}:(OI)(CI)M", "/Q"], cancellationToken);
        foreach (string secret in files.Secrets)
        {
            await ServiceTool.SucceedAsync("icacls.exe", [secret, "/grant", $"{trustee}:R", "/Q"], cancellationToken);
        }
    }
}
