namespace Wiber.GuestTests;

/// <summary>
/// The production guide's cluster in a guest. The hosts a to e are containers with their own systemd. The guest itself is the admin's
/// machine, and the home directory is the admin directory.
/// </summary>
internal sealed class GuideCluster(Guest guest)
{
    public const string Curl = "curl --silent --show-error --max-time 10 --cacert tls/ca.pem";

    private readonly SortedSet<string> _running = ["a", "b", "c"];
    private int _sent;

    /// <summary>The expected hosts of the nodes n1, n2 and so on.</summary>
    public List<string> Members { get; } = ["a", "b", "c"];

    /// <summary>The messages that the cluster must have. Each verification adds one.</summary>
    public List<string> Messages { get; set; } = [];

    private string Units => string.Join(' ', _running.Select(host => $"host@{host}"));

    public static string Ssh(string host, string script) => $"ssh {host} {Guest.Quote($"set -eo pipefail; {script}")}";

    public Task<string> RunOnAsync(string host, string script) => guest.RunAsync(Ssh(host, script));

    public async Task SetUpAndCutPowerAsync()
    {
        await guest.BootAsync();
        foreach (string host in Members)
        {
            await InstallArchiveAsync(host, guest.Drive.Version);
        }

        await guest.RunAsync(Guide.Production.Block("Set up"));
        await guest.CutPowerAsync();
    }

    /// <summary>Starts the host if necessary, and installs or updates Wiber there.</summary>
    public async Task InstallArchiveAsync(string host, string version)
    {
        await StartHostAsync(host);
        await guest.RunAsync($"scp /opt/test/wiber-{version}-linux-x64.tar.gz {host}:");
        await RunOnAsync(host, $"{Guide.Installation.Block("Servers")}\nrm wiber-*.tar.gz");
    }

    public Task StartHostAsync(string host)
    {
        _running.Add(host);
        return guest.RunAsync($"sudo systemctl start host@{host}");
    }

    public Task StopHostAsync(string host)
    {
        _running.Remove(host);
        return guest.RunAsync($"sudo systemctl stop host@{host}");
    }

    public async Task BootAsync()
    {
        await guest.BootAsync();
        await guest.RunAsync($"sudo systemctl start {Units}");
        await VerifyAsync();
    }

    /// <summary>Reboots one host, or all at once, and verifies the cluster.</summary>
    public async Task SurviveRebootAsync(string? host = null)
    {
        await guest.RunAsync($"sudo systemctl restart {(host is null ? Units : $"host@{host}")}");
        await VerifyAsync();
    }

    public async Task SurvivePowerCutAsync()
    {
        await guest.CutPowerAsync();
        await BootAsync();
    }

    /// <summary>Requires that each member is a voter that runs as its service, and has all messages, including a new one.</summary>
    public async Task VerifyAsync()
    {
        string hosts = string.Join(' ', Members);
        await guest.EventuallyAsync($"""
            statuses=$({Get("/v1/status")})
            jq -r '.members | sort_by(.id) | map(select(.role == "voter").url | ltrimstr("https://")[:1]) | join(" ")' <<< "$statuses" |
              uniq | diff - <(echo {hosts})
            """);
        Messages.Add($"m{++_sent}");
        await guest.RunAsync($"wiber send shop.orders {Messages[^1]} --timeout 60");
        string stored = await guest.EventuallyAsync(
            $"{Get("/v1/topics/shop.orders/messages?consistency=linearizable")} | jq -r '.messages | map(.payload) | join(\" \")'");
        Assert.Equal(Members.Select(_ => string.Join(' ', Messages)), stored.Split('\n'));

        string owners = await guest.RunAsync($"for host in {hosts}; do ssh $host ps -C wiber-node -o user:5=,unit:30=; done");
        Assert.Equal(Members.Select((_, index) => $"wiber wiber@n{index + 1}.service"), owners.Split('\n'));
    }

    /// <summary>Returns the result of a jq filter for the status of each member.</summary>
    public async Task<string[]> ReadStatusAsync(string filter) =>
        (await guest.RunAsync($"{Get("/v1/status")} | jq -r {Guest.Quote(filter)}")).Split('\n');

    /// <summary>Requires that a script restarts each node exactly once.</summary>
    public async Task AssertRestartsAsync(string script)
    {
        int[] before = await CountStartsAsync();
        await guest.RunAsync(script);
        Assert.Equal(before.Select(count => count + 1), await CountStartsAsync());
    }

    /// <summary>Prepares a restore as the guides describe.</summary>
    public Task LoseAllDataAsync() => guest.RunAsync(
        $"wiber down; for host in {string.Join(' ', Members)}; do ssh $host 'sudo mv /var/lib/wiber/wiber /srv/lost'; done");

    /// <summary>Also syncs the disk, so that it can be examined after the test.</summary>
    public Task PrintJournalsAsync() =>
        guest.TryAsync($"sync; for host in {string.Join(' ', _running)}; do ssh $host sudo journalctl -n 30 || true; done");

    private async Task<int[]> CountStartsAsync()
    {
        IEnumerable<string> logs = Members.Select((host, index) => $"/hosts/{host}/var/lib/wiber/wiber/n{index + 1}/logs/console.log");
        return [.. (await guest.RunAsync($"sudo grep -ach 'log recovered' {string.Join(' ', logs)}")).Split('\n').Select(int.Parse)];
    }

    private string Get(string path) =>
        $"{Curl} --fail --fail-early --oauth2-bearer $(< login.token) 'https://{{{string.Join(',', Members)}}}.example.org:9101{path}'";
}
