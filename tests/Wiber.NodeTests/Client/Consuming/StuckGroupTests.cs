using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A message that blocks its partition is reported until it succeeds, with or without an attempt limit.</summary>
public sealed class StuckGroupTests(SingleNode node) : IClassFixture<SingleNode>
{
    private volatile bool _isFixed;

    [Theory]
    [InlineData(0)]
    [InlineData(1_000)]
    public async Task The_list_the_metrics_and_the_health_check_report_it(int attempts)
    {
        string name = $"stuck{attempts}";
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(name, OutgoingMessage.Text("\"bad\""));
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = node.Http.BaseAddress!.ToString();
        builder.AddWiber(configure: _ => LongTimeouts.Client).UseJson(JsonSerializerOptions.Web);
        builder.Services.AddWiberConsumer<string>(
            name,
            name,
            (_, _, _) => _isFixed ? Task.CompletedTask : throw new FormatException(),
            new() { Attempts = attempts, FirstPause = TimeSpan.FromMilliseconds(5), LongestPause = TimeSpan.FromMilliseconds(200) });
        using IHost host = builder.Build();
        await host.StartAsync();

        await WaitForHealthAsync(HealthStatus.Degraded, $"Group {name}: a message keeps failing");
        GroupSummary group = Assert.Single(await client.GetGroupsAsync(), each => each.Group == name);
        Assert.True(group is { Failing: true, Lag: 1 });
        Assert.Equal("failing", (await client.GetGroupAsync(name)).DisplayState);
        Assert.Contains($"wiber_group_stuck{{group=\"{name}\"}} 1", await node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);

        // Counted attempts would make a later consumer with a limit dead-letter the message untried.
        Assert.Equal(attempts == 0, node.Broker.Groups.FindOffsets(name)!.Values.Single().Attempts == 0);

        _isFixed = true;
        await WaitForHealthAsync(HealthStatus.Healthy, "is the leader");
        await host.StopAsync();

        Task WaitForHealthAsync(HealthStatus status, string text) => TestCluster.WaitUntilAsync(
            async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Values
                .Any(entry => entry.Status == status && entry.Description!.Contains(text, StringComparison.Ordinal)),
            text);
    }

    [Fact]
    public async Task Failures_commit_nothing_if_commits_are_manual()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync("manual", OutgoingMessage.Text("buffered"), partition: 0);
        await client.PublishAsync("manual", OutgoingMessage.Text("bad"), partition: 0);
        var retry = new RetryOptions { Attempts = null, FirstPause = TimeSpan.FromMilliseconds(5) };
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            client, "manual", new() { Topics = ["manual"], CommitInterval = null, Retry = retry });

        await foreach (Message message in consumer.ReceiveAsync())
        {
            if (message.GetText() == "bad" && (await consumer.FailAsync("invalid")).Attempt >= 5)
            {
                break;
            }
        }

        Assert.DoesNotContain((await client.GetGroupAsync("manual")).Partitions, partition => partition.Offset > 0);
    }

    [Fact]
    public async Task A_dead_job_neither_degrades_the_health_check_nor_shows_its_error_there()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.EnsureQueueAsync("died");
        await client.PublishAsync("died", OutgoingMessage.Text("\"bad\""));
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = node.Http.BaseAddress!.ToString();
        builder.AddWiber(configure: _ => LongTimeouts.Client).UseJson(JsonSerializerOptions.Web);
        builder.Services.AddWiberWorker<string>("died", (_, _, _) => throw new FormatException(), new() { Attempts = 1 });
        using IHost host = builder.Build();
        await host.StartAsync();

        await TestCluster.WaitUntilAsync(
            async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries.Values.Any(entry =>
                entry.Status == HealthStatus.Healthy && ((string[])entry.Data["problems"]).Contains("Dead jobs died: 1 job is dead")),
            "a healthy report with the dead job");
        await host.StopAsync();
    }
}
