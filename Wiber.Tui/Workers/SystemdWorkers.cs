using Wiber.Admin.Services;
using Wiber.Platform;
using Wiber.Platform.Files;

namespace Wiber.Tui.Workers;

/// <summary>Runs workers as systemd units. They have no sandbox, because they run the user's own programs.</summary>
internal sealed class SystemdWorkers(SystemdPlace place) : IWorkerServices
{
    public string Root => place.Programs;

    public void RequirePrivileges()
    {
        if (place.MissingPrivileges is { } problem)
        {
            throw new SetupException($"{problem}, or add --user (-User) for a per-user service");
        }
    }

    public async Task<string?> ChooseAccountAsync(WorkerFiles files, string? requested, CancellationToken cancellationToken)
    {
        if (place.IsForUser)
        {
            return requested is null ? null : throw SetupException.InvalidInput("a per-user service cannot have another account");
        }

        string account = requested ?? place.Read(files.Service)?.Account
            ?? Environment.GetEnvironmentVariable("SUDO_USER") ?? Environment.UserName;
        return (await ServiceTool.RunAsync(place.Tool("id"), ["-u", "--", account], cancellationToken)).ExitCode == 0
            ? account
            : throw SetupException.InvalidInput($"the account \"{account}\" does not exist; create it with useradd, or specify another");
    }

    public async Task<WorkerServiceState?> FindAsync(WorkerFiles files, CancellationToken cancellationToken)
    {
        if (place.Read(files.Service) is not { } service)
        {
            return null;
        }

        string[] facts =
            (await place.ControlAsync(cancellationToken, "show", "--property=ActiveState,Result,NRestarts", files.Service)).Split('\n');
        string state = facts.Contains("ActiveState=active") ? "running"
            : facts.Contains("ActiveState=inactive") ? "stopped"
            : !facts.Contains("Result=success") ? "failed"
            : facts.Contains("ActiveState=deactivating") ? "stopping"
            : facts.Contains("NRestarts=0") ? "starting"
            : "failed";
        return new WorkerServiceState(state, service.Account, place.DescribeJournal(files.Service).Trim('`'));
    }

    public async Task<string?> StartAsync(WorkerFiles files, string[] host, string? account, CancellationToken cancellationToken)
    {
        foreach (string secret in account is null ? [] : files.Secrets)
        {
            await ServiceTool.SucceedAsync(place.Tool("chown"), ["-h", "--", account!, secret], cancellationToken);
            DurableFile.SyncFolderIfSupported(secret);
        }

        place.Write($"{files.Service}.service", WriteUnit(files, host, account));
        await place.EnableAsync(files.Service, cancellationToken);
        string since = $"--since=@{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}";
        if ((await place.TryControlAsync(cancellationToken, "restart", files.Service)).ExitCode == 0)
        {
            return null;
        }

        string[] query = [$"--identifier={files.Service}", since, "--lines=10", "--output=cat"];
        return (await ServiceTool.RunAsync(place.Tool("journalctl"), query, cancellationToken)).Text;
    }

    public Task StopAsync(WorkerFiles files, CancellationToken cancellationToken) =>
        place.ControlAsync(cancellationToken, "stop", files.Service);

    public async Task RemoveAsync(WorkerFiles files, CancellationToken cancellationToken)
    {
        await place.RemoveAsync(files.Service, [$"{files.Service}.service"], cancellationToken);
        await place.TryControlAsync(cancellationToken, "reset-failed", files.Service);
    }

    private string WriteUnit(WorkerFiles files, string[] host, string? account) => $"""
        # Written by `wiber worker install`.
        [Unit]
        Description=Wiber worker {files.Service[WorkerInstaller.Prefix.Length..]}
        Wants=network-online.target
        # At shutdown, the worker finishes its jobs before this machine's nodes stop.
        After={string.Join(' ', place.ListServices(ServiceManager.Prefix).Select(node => $"{node}.service").Prepend("network-online.target"))}
        RequiresMountsFor="{SystemdUnit.Escape(files.Read().Directory)}"
        # The cluster may be down for any length of time.
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        {SystemdUnit.WriteStart(host, writable: null)}
        User={account}
        SyslogIdentifier={files.Service}
        Restart=always
        RestartPreventExitStatus={ServiceLink.NoRestartExitCode}
        RestartSec=5s
        TimeoutStartSec={(WorkerHost.StartTimeout + (2 * WorkerHost.StopMargin)).TotalSeconds:0}
        # Only the main process gets SIGTERM. It extends the stop timeout past the worker's shutdown grace.
        KillMode=mixed
        # A job that runs out of memory must not stop the others.
        OOMPolicy=continue

        [Install]
        WantedBy={(place.IsForUser ? "default.target" : "multi-user.target")}

        """;
}
