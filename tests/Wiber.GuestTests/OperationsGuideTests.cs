namespace Wiber.GuestTests;

/// <summary>Runs the procedures of docs/guides/operations.md, backup.md and upgrades.md on the production guide's cluster.</summary>
[Collection(nameof(Guests))]
public sealed class OperationsGuideTests(Guests guests, ITestOutputHelper output)
{
    private static Guide Guide => Guide.Operations;

    /// <summary>A new block needs a test in this class or in <see cref="SingleHostTests"/>.</summary>
    [Fact]
    public void Every_block_has_a_test()
    {
        Assert.Equal(["Operations", "Running as a service", "Remote management", "Rolling restart"], Guide.Headings);
        Assert.Equal(["Backup and restore", "Scheduled backups"], Guide.Backup.Headings);
        Assert.Equal(["Upgrades"], Guide.Upgrades.Headings);
    }

    [Fact]
    public Task Restarts_and_scheduled_backups_survive_a_power_cut() => guests.WithClusterAsync(output, async (cluster, guest) =>
    {
        await guest.RunAsync(Guide.Block("Operations"));
        await guest.RunAsync("scp login.token a:");
        await cluster.RunOnAsync("a", $"export WIBER_TOKEN_FILE=login.token; wiber status; {Guide.Block("Operations")}");

        // The second line runs until it is interrupted.
        string[] remote = Guide.Lines("Remote management", 3);
        await guest.RunAsync($"{remote[0]}\n{remote[1]} &> followed &\neventually 'grep -m 1 \" INF \" followed'; kill $!");
        await cluster.AssertRestartsAsync($"{remote[0]}\n{remote[2]}");
        foreach (string line in Guide.Lines("Rolling restart", 2))
        {
            await cluster.AssertRestartsAsync(line);
        }

        await cluster.VerifyAsync();
        await guest.RunAsync(Guide.Backup.Block("Scheduled backups"));
        await cluster.SurvivePowerCutAsync();
        await VerifyScheduledBackupsAsync(guest);
    });

    [Fact]
    public Task An_upgrade_replaces_the_running_programs() => guests.WithClusterAsync(output, async (cluster, guest) =>
    {
        (_, string old, string next) = guest.Drive;
        foreach (string host in cluster.Members)
        {
            await cluster.InstallArchiveAsync(host, next);
        }

        string[] lines = Guide.Upgrades.Lines("Node by node", 2);
        Assert.Contains(next, await cluster.RunOnAsync("a", lines[0]), StringComparison.Ordinal);
        Assert.Equal([next, old, old], await cluster.ReadStatusAsync(".version"));

        await guest.RunAsync(lines[1]);
        Assert.Equal([next, next, next], await cluster.ReadStatusAsync(".version"));
        await cluster.SurvivePowerCutAsync();
        Assert.Equal([next, next, next], await cluster.ReadStatusAsync(".version"));
    });

    private static async Task VerifyScheduledBackupsAsync(Guest guest)
    {
        const string List = "sudo find /var/backups/wiber -name '*.wiberbackup' | sort";
        string first = (await guest.RunAsync(List)).Split('\n')[0];
        await guest.RunAsync($$"""
            sudo wiber backup verify {{first}}
            sudo bash -c 'for day in {10..25}; do cp {{first}} /var/backups/wiber/wiber-202001${day}T030000Z.wiberbackup; done'
            """);

        // The hosts share the guest's clock, so the nodes still agree on the time.
        await guest.RunAsync("sudo date --set 'tomorrow 02:59:58'");
        string[] kept = (await guest.EventuallyAsync($"[ $({List} | wc -l) = 14 ]; {List}")).Split('\n');
        Assert.Contains(first, kept[..^1]);
        await guest.RunAsync($"sudo wiber backup verify {kept[^1]}");
    }
}
