using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Wiber.Fixtures.Metrics;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Metrics;

/// <summary>A real node exports the metrics that the shipped alerting rules use, and they follow its state.</summary>
public sealed partial class AlertMetricsTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task Every_metric_in_the_rules_is_exported()
    {
        ExpositionPage page = await ReadPageAsync();
        string[] used = [.. MetricName().Matches(ReadRules()).Select(match => match.Groups[1].Value).Distinct()];

        Assert.True(used.Length > 15, $"only {used.Length} metrics were found in the rules");
        Assert.All(used, name => Assert.Contains(name, page.Types.Keys));
        Assert.Equal(0, page["wiber_raft_failure_tolerance"]);
    }

    [Fact]
    public async Task The_time_of_a_backup_survives_a_restart()
    {
        const string Series = "wiber_backup_last_success_timestamp_seconds";
        Assert.Equal(0, (await ReadPageAsync())[Series]);
        long before = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

        await node.Http.GetByteArrayAsync("/v1/backup");
        using HttpResponseMessage reported = await node.Http.PutAsync("/v1/backup/schedule?state=failed", null);
        await node.RestartAsync(keepsData: true);

        Assert.InRange((await ReadPageAsync())[Series], before, DateTimeOffset.UtcNow.ToUnixTimeSeconds());
        Assert.True((await ReadPageAsync())["wiber_backup_schedule_timestamp_seconds{state=\"failed\"}"] >= before);
    }

    [Fact]
    public async Task The_lease_age_grows_while_a_job_runs_and_is_zero_afterwards()
    {
        const string Series = "wiber_queue_oldest_lease_age_seconds{group=\"q\"}";
        const string Member = "/v1/groups/q/members/w";
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= ClusterVersion.Archive), "a cluster version with queues");
        await SendAsync(HttpMethod.Post, "/v1/topics/jobs/messages", """{"payload":"a"}""");
        await SendAsync(HttpMethod.Put, "/v1/queues/q?from=earliest", """{"topic":"jobs"}""");
        JsonElement joined =
            await SendAsync(HttpMethod.Put, Member, """{"topics":["jobs"],"queue":true,"sessionTimeoutMs":300000}""");
        await SendAsync(HttpMethod.Post, $"{Member}/leases?waitMs=20000",
            $$"""{"joinedAt":{{joined.GetProperty("joinedAt")}},"after":0,"max":1}""");

        await TestCluster.WaitUntilAsync(async () => (await ReadPageAsync())[Series] is > 0.2 and < 600, "the lease to age");
        using HttpResponseMessage left = await node.Http.DeleteAsync(Member);

        left.EnsureSuccessStatusCode();
        Assert.Equal(0, (await ReadPageAsync())[Series]);
    }

    private static string ReadRules([CallerFilePath] string source = "") =>
        File.ReadAllText(Path.Combine(Path.GetDirectoryName(source)!, "..", "..", "..", "deploy", "prometheus", "alerts.yml"));

    [GeneratedRegex(@"\b(wiber_\w+?)(_bucket)?\b")]
    private static partial Regex MetricName();

    private async Task<ExpositionPage> ReadPageAsync() => ExpositionPage.Parse(await node.Http.GetStringAsync("/metrics"));

    private async Task<JsonElement> SendAsync(HttpMethod method, string path, string json)
    {
        using var request = new HttpRequestMessage(method, path) { Content = new StringContent(json, null, "application/json") };
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        return JsonElement.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
    }
}
