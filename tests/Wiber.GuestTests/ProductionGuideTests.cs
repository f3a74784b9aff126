namespace Wiber.GuestTests;

/// <summary>Runs the sh blocks of docs/guides/production.md in order, and checks their effects after a reboot or a power cut.</summary>
[Collection(nameof(Guests))]
public sealed class ProductionGuideTests(Guests guests, ITestOutputHelper output)
{
    private readonly List<string> _followed = ["Set up"];

    [Fact]
    public Task Every_procedure_survives_a_reboot_or_a_power_cut() => guests.WithClusterAsync(output, async (cluster, guest) =>
    {
        await guest.RunAsync(Follow("Give each team a token"));
        Assert.Equal("403", await ReadOrdersAsync(guest, "a", "billing"));

        await guest.RunAsync(Follow("Revoke a token"));
        await guest.RunAsync(Follow("Renew the certificates"));
        await cluster.SurvivePowerCutAsync();
        Assert.Equal("200", await ReadOrdersAsync(guest, "a", "shop"));
        Assert.Equal("401", await ReadOrdersAsync(guest, "a", "billing"));
        Assert.All(
            await cluster.ReadStatusAsync("""((.certificateExpiresAt[:19] + "Z" | fromdate) - now) / 86400 | round"""),
            days => Assert.Equal("365", days));

        await ReplaceHostAsync(cluster, guest);

        await cluster.AssertRestartsAsync(Follow("Restart all nodes"));
        await guest.RunAsync(Follow("Back up"));
        List<string> backedUp = [.. cluster.Messages];
        await cluster.SurvivePowerCutAsync();

        await cluster.LoseAllDataAsync();
        await guest.RunAsync(Follow("Restore"));
        cluster.Messages = backedUp;
        await cluster.SurvivePowerCutAsync();
        Assert.Equal("200", await ReadOrdersAsync(guest, "d", "shop"));

        await cluster.InstallArchiveAsync("e", guest.Drive.Version);
        await guest.RunAsync($"""
            ({Follow("Add a host")}) &
            eventually 'test -e bundles/n4.wiberbundle'
            {Follow("Add a host", 1)}
            wait $!
            """);
        cluster.Members.Add("e");
        await cluster.SurviveRebootAsync();

        Assert.Equal(Guide.Production.Headings, _followed);
    });

    private static Task<string> ReadOrdersAsync(Guest guest, string host, string team) => guest.RunAsync(
        $"{GuideCluster.Curl} --oauth2-bearer $(< {team}.token) --output /dev/null --write-out '%{{http_code}}' "
        + $"https://{host}.example.org:9101/v1/topics/shop.orders/messages");

    private async Task ReplaceHostAsync(GuideCluster cluster, Guest guest)
    {
        await guest.RunAsync("wiber stop n2");
        await cluster.InstallArchiveAsync("d", guest.Drive.Version);
        await guest.RunAsync(Follow("Replace a host"));
        cluster.Members[1] = "d";
        await cluster.VerifyAsync();

        // The reboot also starts the service of the old host.
        await cluster.SurviveRebootAsync();
        await guest.EventuallyAsync(GuideCluster.Ssh("b", "sudo journalctl -u wiber@n2 -p warning | grep RETIRED"));
        await guest.EventuallyAsync("grep 'retired n2.*b.example.org' <(wiber doctor)");
        await cluster.VerifyAsync();
        await cluster.StopHostAsync("b");
    }

    private string Follow(string heading, int index = 0)
    {
        _followed.Add(heading);
        return Guide.Production.Block(heading, index);
    }
}
