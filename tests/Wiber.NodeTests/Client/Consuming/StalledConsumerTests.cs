using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Hosting;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A consumer reports when it cannot fetch, and only then. A proxy before a real node fails or delays its requests.</summary>
public sealed class StalledConsumerTests(SingleNode node) : IClassFixture<SingleNode>
{
    private static readonly TimeSpan SessionTimeout = LongTimeouts.Session;
    private static readonly TimeSpan CallTimeout = SessionTimeout * 0.8;

    private readonly SkippingClock _clock = new();
    private volatile bool _rejectsFetches = true;
    private volatile bool _rejectsResults;
    private volatile bool _delaysNextFetch;
    private int _rejections;
    private int _fetches;

    [Theory]
    [InlineData(false, "fetch from stalled-False/0")]
    [InlineData(true, "lease jobs")]
    public async Task A_consumer_that_cannot_fetch_reports_the_stall_and_the_recovery(bool isQueue, string action)
    {
        var reports = new ConcurrentQueue<string?>();
        await using FakeApiNode proxy = await StartProxyAsync($"stalled-{isQueue}");
        using var client = new WiberClient([proxy.Uri], _clock.Options with { CallTimeout = CallTimeout });
        await using GroupConsumer consumer = await JoinAsync(client, $"stalled-{isQueue}", isQueue, reports);
        ValueTask<Message> first = consumer.ReceiveAsync().FirstAsync();

        await ScriptedGroupNode.WaitAsync(() => !reports.IsEmpty, "the stall");
        _rejectsFetches = false;
        await ScriptedGroupNode.WaitAsync(() => reports.Last() is null, "the recovery");

        Assert.Equal(0, (await first).Offset);
        Assert.Matches($"unable to {action} for .*said overloaded", reports.First());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_consumer_that_is_slow_or_idle_is_not_stalled(bool isQueue)
    {
        (_rejectsFetches, _delaysNextFetch) = (false, true);
        var reports = new ConcurrentQueue<string?>();
        await using FakeApiNode proxy = await StartProxyAsync($"slow-{isQueue}");
        using var client = new WiberClient([proxy.Uri], _clock.Options);
        await using GroupConsumer consumer = await JoinAsync(client, $"slow-{isQueue}", isQueue, reports);
        int received = 0;
        _ = consumer.HandleAsync((_, _) => Task.FromResult(Interlocked.Increment(ref received)));

        await ScriptedGroupNode.WaitAsync(() => Volatile.Read(ref received) > 0, "the message");
        _clock.Skip(SessionTimeout * 0.6);
        Volatile.Write(ref _fetches, 0);
        await ScriptedGroupNode.WaitAsync(() => Volatile.Read(ref _fetches) > 2, "more fetches");

        Assert.Empty(reports);
    }

    [Fact]
    public async Task A_worker_that_cannot_acknowledge_reports_the_stall()
    {
        (_rejectsFetches, _rejectsResults) = (false, true);
        var reports = new ConcurrentQueue<string?>();
        await using FakeApiNode proxy = await StartProxyAsync("results");
        using var client = new WiberClient([proxy.Uri], _clock.Options with { CallTimeout = CallTimeout });
        await using GroupConsumer consumer = await JoinAsync(client, "results", isQueue: true, reports);
        _ = consumer.HandleAsync((_, _) => Task.CompletedTask);

        await ScriptedGroupNode.WaitAsync(() => !reports.IsEmpty, "the stall");
        _rejectsResults = false;
        await ScriptedGroupNode.WaitAsync(() => reports.Last() is null, "the recovery");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_consumer_whose_commit_callback_hangs_or_throws_loses_its_session(bool hangs)
    {
        string name = $"callback-{hangs}";
        var callback = new TaskCompletionSource();
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(name, OutgoingMessage.Text("x"));
        bool wasCalled = false;
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(client, name, new()
        {
            Topics = [name],
            SessionTimeout = TimeSpan.FromSeconds(1),
            CommitInterval = TimeSpan.FromMilliseconds(20),
            BeforeCommit = _ => Interlocked.Exchange(ref wasCalled, true) ? Task.CompletedTask
                : hangs ? callback.Task
                : throw new IOException("the output is closed"),
        });
        _ = consumer.HandleAsync((_, _) => Task.CompletedTask);

        await TestCluster.WaitUntilAsync(
            async () => Volatile.Read(ref wasCalled) && (await client.GetGroupsAsync()).All(group => group.Group != name || group.MemberCount == 0),
            "the session to expire");
        callback.SetResult();
    }

    [Fact]
    public async Task The_health_check_fails_while_a_hosted_consumer_is_stalled()
    {
        await using FakeApiNode proxy = await StartProxyAsync("hosted");
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = proxy.Uri.ToString();
        builder.AddWiber(configure: _ => _clock.Options with { CallTimeout = CallTimeout })
            .UseJson(JsonSerializerOptions.Web);
        builder.Services.AddWiberConsumer<string>(
            "hosted", "hosted", (_, _, _) => Task.CompletedTask, new() { SessionTimeout = SessionTimeout });
        using IHost host = builder.Build();
        await host.StartAsync();

        await WaitForHealthAsync(HealthStatus.Unhealthy, "hosted (topic hosted): the consumer is stalled");
        _rejectsFetches = false;
        await WaitForHealthAsync(HealthStatus.Healthy, "is the leader");
        await host.StopAsync();

        Task WaitForHealthAsync(HealthStatus status, string description) => TestCluster.WaitUntilAsync(
            async () => (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["wiber"] is var entry
                && entry.Status == status && entry.Description!.Contains(description, StringComparison.Ordinal),
            $"the status {status}");
    }

    private static async Task<GroupConsumer> JoinAsync(WiberClient client, string name, bool isQueue, ConcurrentQueue<string?> reports)
    {
        if (isQueue)
        {
            await client.EnsureQueueAsync(name);
        }

        return await GroupConsumer.JoinAsync(
            client, name, new() { Topics = [name], Queue = isQueue, SessionTimeout = SessionTimeout, OnStall = reports.Enqueue });
    }

    /// <summary>Stores one message, and starts the proxy.</summary>
    private async Task<FakeApiNode> StartProxyAsync(string topic)
    {
        using var direct = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await direct.PublishAsync(topic, OutgoingMessage.Text("\"x\""));
        return await FakeApiNode.StartAsync(async (context, body) =>
        {
            bool isFetch = context.Request.Path.Value!.Split('/')[^1] is "messages" or "leases";
            if ((isFetch && _rejectsFetches) || (_rejectsResults && body.Contains("\"acknowledged\":[", StringComparison.Ordinal)))
            {
                Interlocked.Increment(ref _rejections);
                await FakeApiNode.ProblemAsync(context, 503, "overloaded");
                return;
            }

            Interlocked.Add(ref _fetches, isFetch ? 1 : 0);
            if (isFetch && _delaysNextFetch)
            {
                _delaysNextFetch = false;
                _clock.Skip(SessionTimeout * 0.6);
            }

            // Time passes only when every loop has made a request since the last skip, so only the rejected call reaches its timeout.
            if (context.Request.Path.Value.EndsWith("/heartbeat", StringComparison.Ordinal)
                && _rejections > 0 && (_rejectsFetches || (_rejectsResults && _fetches > 0)))
            {
                (_rejections, _fetches) = (0, 0);
                _clock.Skip(CallTimeout / 3);
            }

            context.Request.QueryString = new(Regex.Replace(context.Request.QueryString.Value!, "waitMs=[1-9][0-9]*", "waitMs=20"));
            await FakeApiNode.ForwardAsync(context, body, node.Http);
        });
    }
}
