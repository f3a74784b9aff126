using System.Diagnostics;
using System.Net;
using System.Text.RegularExpressions;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: <c>wiber slow</c> delays and limits replication until <c>wiber heal</c>. The tests assert only lower bounds on time,
/// which a busy machine cannot break.
/// </summary>
public sealed class SlowdownTests
{
    /// <summary>With two nodes, every commit crosses the slowed link.</summary>
    [Fact]
    public async Task A_slowed_node_delays_commits_and_is_reported_until_it_is_healed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 2);
        await PublishAsync(cluster, 1);

        Assert.Contains("n2 is slowed (200ms, 1mbit)", await RunAsync(cluster, "slow", "n2", "--delay", "200ms", "--rate", "1mbit"));
        await WaitForOutputAsync(cluster, "status", Regex.Escape("n2 is slowed (200ms, 1mbit); run wiber heal n2"));
        await WaitForOutputAsync(cluster, "doctor", Regex.Escape("the node is slowed (200ms, 1mbit)"));
        Assert.InRange(await PublishAsync(cluster, 1), 0.15, double.MaxValue);
        Assert.InRange(await PublishAsync(cluster, 200_000), 1, double.MaxValue);

        await RunAsync(cluster, "heal", "n2");
        Assert.Null((await cluster.Client.GetStatusAsync(cluster.Address("n2").ClientUri)).Slowdown);
    }

    [Fact]
    public async Task A_lagging_follower_shows_its_time_left_and_holds_a_linearizable_read_while_entries_arrive()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await PublishAsync(cluster, 1);
        await cluster.WaitForCatchUpAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string follower = cluster.NodeIds.First(node => node != leader);
        await RunAsync(cluster, "slow", follower, "--rate", "1mbit");
        for (int i = 0; i < 12; i++)
        {
            await PublishAsync(cluster, 1_000_000);
        }

        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        Task<HttpResponseMessage> read = http.GetAsync(
            new Uri(cluster.Address(follower).ClientUri, "/v1/topics/t/messages?offset=12&consistency=linearizable"));
        Task afterReadTimeout = Task.Delay(TimeSpan.FromSeconds(6));

        const string Progress = @"[\d.]+ MiB left at [\d.]+ KiB/s, about \d+[ms]";
        await WaitForOutputAsync(cluster, "status", $"{follower} is catching up: {Progress}");
        await WaitForOutputAsync(cluster, "doctor", $"committed entries behind; {Progress}");
        await afterReadTimeout;
        await RunAsync(cluster, "heal", follower);

        using HttpResponseMessage response = await read;
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Contains("\"offset\":12,", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_leader_whose_disk_hangs_hands_over_and_is_unhealthy_until_it_is_healed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await PublishAsync(cluster, 1);
        await cluster.WaitForCatchUpAsync();
        string leader = await cluster.WaitForLeaderAsync();
        Uri address = cluster.Address(leader).ClientUri;
        using HttpClient http = cluster.CreateHttpClient();

        Assert.Contains("is slowed (disk 1h)", await RunAsync(cluster, "slow", leader, "--disk-delay", "1h"));
        await PublishAsync(cluster, 1);

        await WaitForOutputAsync(cluster, "status", $"{leader} is unhealthy: disk stalled");
        Assert.Contains("disk makes no progress", await GetAsync("/readyz"));
        Assert.Contains("disk makes no progress", await GetAsync("/v1/backup?consistency=local"));
        Assert.Contains("wiber_health{verdict=\"disk_stalled\"} 1", await GetAsync("/metrics"));

        await cluster.Client.HealAsync(address);
        await TestCluster.WaitUntilAsync(async () => await GetAsync("/readyz") == "ready\n", "readiness");
        await cluster.WaitForCatchUpAsync();
        Assert.Equal(2, (await cluster.ReadAllAsync(leader, "t")).Count);

        async Task<string> GetAsync(string path)
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(address, path));
            return await response.Content.ReadAsStringAsync();
        }
    }

    /// <summary>On a busy machine, a node can miss the time limit of one status request.</summary>
    private static Task WaitForOutputAsync(TestCluster cluster, string command, string pattern) => TestCluster.WaitUntilAsync(
        async () => Regex.IsMatch(await RunAsync(cluster, command), pattern), $"wiber {command} to print {pattern}");

    private static async Task<string> RunAsync(TestCluster cluster, params string[] arguments)
    {
        (_, string output, string errors) = await ProgramRun.OfAsync(
            ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, .. cluster.CliOptions], null, TimeSpan.FromMinutes(1));
        return output + errors;
    }

    private static async Task<double> PublishAsync(TestCluster cluster, int bytes)
    {
        byte[] payload = new byte[bytes];
        Random.Shared.NextBytes(payload);
        var clock = Stopwatch.StartNew();
        await cluster.Client.PublishAsync("t", new OutgoingMessage { Payload = payload, ContentType = "application/octet-stream" });
        return clock.Elapsed.TotalSeconds;
    }
}
