namespace Wiber.GuestTests;

/// <summary>Runs docs/guides/jobs.md and a program as worker services. They share one test, because a boot is expensive.</summary>
[Collection(nameof(Guests))]
public sealed class WorkerTests(Guests guests, ITestOutputHelper output)
{
    /// <summary>The guest has no ICU and no network. The other settings save CPU time.</summary>
    private const string Settings = "DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 DOTNET_SYSTEM_GLOBALIZATION_PREDEFINED_CULTURES_ONLY=0 "
        + "POWERSHELL_TELEMETRY_OPTOUT=1 DOTNET_EnableWriteXorExecute=0 DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=FFFF";

    [Fact]
    public async Task The_nightly_jobs_survive_a_reboot_which_waits_for_a_running_job()
    {
        await using Guest guest = await guests.CreateAsync(output);
        await guest.BootAsync();
        await PrepareAsync(guest);
        await guest.RunAsync(
            $"sudo {Settings} PSModulePath=/opt/test/modules /opt/test/powershell/pwsh -NoProfile -Command "
            + Guest.Quote($"$ErrorActionPreference = 'Stop'\n{Guide.Jobs.Block("Install and schedule")}"));
        await guest.RunAsync("""
            (umask 077; wiber token create slow --role write --topic slow --group slow > slow.token)
            wiber queue create slow
            sudo wiber worker install slow --shutdown-grace 5m --token-file slow.token -- ./slow
            wiber send slow job
            """);
        await guest.EventuallyAsync("cat slow.log");
        string variable = await guest.RunAsync("sudo grep ^WIBER_CLUSTER_ID= /usr/local/libexec/wiber/wiber-worker-slow/proxy");
        Assert.Contains($"\"{variable.Split('/')[1]}\"", await guest.RunAsync("cat cluster.toml"), StringComparison.Ordinal);

        await guest.RebootAsync();

        // The reboot corrected the clock, so the schedule has missed its night. Waiting in the shell is cheaper than in the CLI.
        await guest.EventuallyAsync("test -e imported/2000");
        await guest.RunAsync("wiber jobs wait import --within 1m");
        Assert.Equal("2000", await guest.RunAsync("find imported -type f -user admin | wc -l"));
        Assert.Equal("[2000,1]", await guest.RunAsync("for q in import slow; do wiber groups describe $q --json; done | jq -sc 'map(.jobs.done)'"));
        Assert.Equal("started\nfinished", await guest.RunAsync("cat slow.log"));
        Assert.Contains("the last row", await guest.RunAsync("sudo journalctl -u wiber-worker-nightly"), StringComparison.Ordinal);

        await guest.RunAsync("kill -KILL $(systemctl show --property MainPID --value wiber-worker-slow)");
        await guest.EventuallyAsync("systemctl show wiber-worker-slow | grep 'NRestarts=[1-9]'; systemctl is-active wiber-worker-slow");
        await guest.RunAsync("wiber worker status; sudo wiber worker uninstall nightly; sudo wiber worker uninstall slow");
        Assert.Empty(await guest.RunAsync("find /etc/systemd /usr/local -name 'wiber-worker-[ns]*'; ! pgrep pwsh"));
    }

    private static Task<string> PrepareAsync(Guest guest) => guest.RunAsync($$"""
        test -e /opt/test/powershell/pwsh -a -e /opt/test/modules/Wiber || { echo 'set WIBER_PWSH and WIBER_MODULE'; exit 1; }
        sudo date --set '2 days ago 12:00'
        wiber setup 127.0.0.1
        sudo wiber install bundles/n1.wiberbundle --service
        wiber up --timeout 60

        # The slow job runs until the shutdown has stopped the agent, and then outlasts this timeout, which its worker must extend.
        printf '[Service]\nEnvironment={{Settings}}\nTimeoutStopSec=3\n' > test.conf
        sudo install -D --mode 644 test.conf /etc/systemd/system/wiber-worker-.service.d/test.conf
        cat > slow << 'END'
        #!/bin/sh
        echo started >> slow.log
        while pgrep -x agent > /dev/null; do sleep 1; done
        sleep 8; echo finished >> slow.log
        END
        chmod +x slow

        mkdir imported
        { echo Customer,Amount; seq -f %g,10 2000; } > customers.csv
        echo {{Guest.Quote(Guide.Jobs.Block("Define the workers"))}} > workers.ps1
        echo {{Guest.Quote(File.ReadAllText(LocalMachine.InRepo("samples/Import-CheckedCsv.ps1")))}} > Import-CheckedCsv.ps1
        echo '$args' | tee Send-Summary.ps1 > Send-Alert.ps1
        cat > Import-Row.ps1 << 'END'
        param([psobject] $Row)
        [IO.File]::WriteAllText("imported/$($Row.Customer)", '')
        if ($Row.Customer -eq 2000) { 'the last row' }
        END
        """);
}
