namespace Wiber.GuestTests;

/// <summary>Runs deploy/compose.yaml on Docker, with the commands of the installation guide.</summary>
[Collection(nameof(Guests))]
public sealed class ComposeTests(Guests guests, ITestOutputHelper output)
{
    [Fact]
    public async Task The_compose_cluster_returns_after_a_reboot_and_a_power_cut()
    {
        await using Guest guest = await guests.CreateAsync(output);
        await guest.BootAsync();
        await guest.RunAsync("sudo systemctl enable --now docker; import-base-images");
        string[] lines = [.. Guide.Installation.Lines("Containers", 3).Select(line => $"cd /opt/test/source; {line}")];
        await guest.RunAsync(lines[0]);
        string token = await guest.RunAsync($"exec 2> /dev/null; {lines[1]}");
        string curl = $"curl --silent --show-error --fail --fail-early --max-time 10 --oauth2-bearer {token}";
        string kcat = "kcat -q -b 127.0.0.1:9092 -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN "
            + $"-X sasl.username=admin -X sasl.password={token}";

        List<string> messages = [];
        async Task VerifyAsync(string message)
        {
            messages.Add(message);
            await guest.EventuallyAsync($"{curl} 127.0.0.1:910{{1,2,3}}/readyz");
            await guest.EventuallyAsync($$"""{{curl}} 127.0.0.1:9101/v1/topics/t/messages -d '{"id":"{{message}}","payload":"{{message}}"}'""");
            Assert.Equal(messages, (await guest.EventuallyAsync($"{kcat} -C -e -t t")).Split('\n'));
            await guest.EventuallyAsync($"{curl} --output /dev/null localhost:8080");
        }

        await VerifyAsync("started");
        Assert.Contains("leader", await guest.RunAsync(lines[2]), StringComparison.Ordinal);

        await guest.RebootAsync();
        await VerifyAsync("rebooted");

        await guest.CutPowerAsync();
        await guest.BootAsync();
        await VerifyAsync("recovered");
    }
}
