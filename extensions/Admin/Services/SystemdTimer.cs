using Wiber.Platform;

namespace Wiber.Admin.Services;

/// <summary>A daily job as a systemd timer and its oneshot service.</summary>
internal sealed class SystemdTimer(SystemdPlace place, string name) : IDailyJob
{
    /// <summary>The job runs as root, because its configuration may be in a home directory.</summary>
    private const string Sandbox = """
        ProtectSystem=strict
        ProtectHome=read-only
        PrivateDevices=yes
        NoNewPrivileges=yes
        CapabilityBoundingSet=CAP_DAC_OVERRIDE

        """;

    public string Programs => Path.Combine(place.Programs, name);

    private string Service => $"{name}.service";

    private string Timer => $"{name}.timer";

    public async Task InstallAsync(string[] command, TimeOnly time, string writable, CancellationToken cancellationToken)
    {
        // The retries cover a run that starts right after a boot, before the cluster has a leader.
        place.Write(Service, $"""
            [Unit]
            Wants=network-online.target
            After=network-online.target
            RequiresMountsFor="{SystemdUnit.Escape(writable)}"
            StartLimitIntervalSec=12h
            StartLimitBurst=10

            [Service]
            Type=oneshot
            {SystemdUnit.WriteStart(command, place.IsForUser ? null : writable)}
            Restart=on-failure
            RestartSec=5min
            UMask=0027
            {(place.IsForUser ? "" : Sandbox)}
            """);
        place.Write(Timer, $"""
            [Timer]
            OnCalendar=*-*-* {time.Hour:00}:{time.Minute:00}:00
            Persistent=true

            [Install]
            WantedBy=timers.target

            """);
        await place.EnableAsync(Timer, cancellationToken).ConfigureAwait(false);
        await place.TryControlAsync(cancellationToken, "reset-failed", Service).ConfigureAwait(false);
        ServiceTool run = await place.TryControlAsync(cancellationToken, "restart", Service).ConfigureAwait(false);
        await place.ControlAsync(cancellationToken, "restart", Timer).ConfigureAwait(false);
        if (run.ExitCode != 0)
        {
            throw new SetupException($"{name} is scheduled, but its first run failed; see {place.DescribeJournal(name)}");
        }
    }

    public Task<bool> ExistsAsync(CancellationToken cancellationToken) => Task.FromResult(File.Exists(Path.Combine(place.Folder, Timer)));

    public async Task<bool> RemoveAsync(CancellationToken cancellationToken)
    {
        if (!await ExistsAsync(cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        await place.ControlAsync(cancellationToken, "stop", Timer, Service).ConfigureAwait(false);
        await place.RemoveAsync(Timer, [Timer, Service], cancellationToken).ConfigureAwait(false);
        return true;
    }
}
