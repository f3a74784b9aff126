using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Client.Security;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.NodeTests.Api.Limits;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Quotas;

/// <summary>Goal: a team that exhausts a resource stops no other team, and an admin can see and undo it.</summary>
public sealed partial class QuotaTests(TeamsNode node) : IClassFixture<TeamsNode>
{
    [Theory]
    [InlineData("connections", 5, "GET /v1/topics/TEAM/stream", null, "connections")]
    [InlineData("topics", 3, "POST /v1/topics/TEAM#/messages", """{"payload":1}""", "topics")]
    [InlineData("partitions", 9, "POST /v1/topics", """{"topic":"TEAM#","partitions":4}""", "topics")]
    [InlineData("groups", 3, "POST /v1/groups/TEAM#/commits", """{"offsets":[{"topic":"TEAM","partition":0,"offset":0}]}""", "groups")]
    [InlineData("transactional_ids", 3, "POST /v1/transactions/TEAM#/init", null, "transactional_ids")]
    [InlineData("delayed_messages", 3, "POST /v1/topics/TEAM/messages", """{"payload":1,"delayMs":9000000}""", "delayed_messages")]
    [InlineData("schedules", 3, "PUT /v1/schedules/TEAM#", """{"topic":"TEAM","cron":"0 0 1 1 *","message":{"payload":1}}""", "schedules")]
    [InlineData("stored_bytes", 1_000, "POST /v1/topics/TEAM/messages", """{"payload":1}""", "topics")]
    [InlineData("publish_rate", 1, "POST /v1/topics/TEAM/messages", """{"payload":"LONG"}""", null)]
    public async Task A_team_exhausts_its_quota_while_another_keeps_working(
        string resource, long max, string route, string? body, string? released)
    {
        using Team shop = await node.AddTeamAsync((resource, max));
        using Team billing = await node.AddTeamAsync();
        OwnedResource kind = OwnedResources.All.Single(each => each.Label() == resource);
        Assert.Equal(201, (await shop.SendAsync("POST /v1/topics", $$"""{"topic":"{{shop.Name}}"}""")).Status);

        await WaitAsync(() => shop.Used(OwnedResource.Connections) == 0);
        Task working = billing.WorkAsync();
        (int Status, string Text) last = default;
        for (int i = 0; i < TeamsNode.Attempts; i++)
        {
            last = await shop.SendAsync(Fill(route, i), body is null ? null : Fill(body, i));
            await WaitAsync(() => kind != OwnedResource.DelayedMessages || shop.Used(kind) >= Math.Min(i + 1, max));
        }

        await working;
        await billing.WorkAsync();
        await billing.Client.PublishAsync($"{billing.Name}.new", "a new topic");
        Assert.DoesNotContain("quota of 1 published bytes", last.Text, StringComparison.Ordinal);
        Assert.Contains($"quota of {max} ", last.Text, StringComparison.Ordinal);
        Assert.Equal(OwnerUsage.LocalResources.Contains(kind) ? 429 : 409, last.Status);
        Assert.Contains(
            $"wiber_quota_max{{owner=\"{shop.Name}\",resource=\"{resource}\"}} {max}",
            (await shop.SendAsync("GET /metrics")).Text,
            StringComparison.Ordinal);
        foreach (string path in (string[])["/metrics", "/v1/status", "/v1/quotas"])
        {
            Assert.DoesNotContain(shop.Name, (await billing.SendAsync($"GET {path}")).Text, StringComparison.Ordinal);
        }

        if (released is not null)
        {
            Assert.InRange(shop.Used(kind), max * 0.8, max);
            Assert.Contains(await DiagnoseAsync(shop.Admin), each => each is { Check: "Quota" } && each.Target == shop.Name);
            await shop.Admin.ReleaseUsageAsync(shop.Name, [released], default);
            await WaitAsync(() => shop.Used(kind) == 0 && billing.Used(OwnedResource.DelayedMessages) == 2);
            Assert.Equal([2, 1, 1], CountOwned(billing));
        }

        string Fill(string text, int i) =>
            text.Replace("TEAM", shop.Name, StringComparison.Ordinal).Replace("#", $"{i}", StringComparison.Ordinal)
                .Replace("LONG", new string('x', 1_000), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("topics", 4)]
    [InlineData("groups", 1)]
    public async Task A_declaration_over_a_quota_is_rejected_and_can_be_repeated(string resource, long max)
    {
        using Team shop = await node.AddTeamAsync((resource, max));
        string second = $"{shop.Name}2";
        await shop.Client.CreateQueueAsync(shop.Name);

        var rejected = await Assert.ThrowsAsync<WiberApiException>(() => shop.Client.CreateQueueAsync(second));

        Assert.Contains($"quota of {max} ", rejected.Message, StringComparison.Ordinal);
        Assert.False(node.Broker.Groups.HasGroup(second));
        await shop.Admin.SetQuotasAsync(shop.Name, [(resource, 6)], [], [], default);
        Assert.Equal((await shop.Client.GetQueueAsync(shop.Name)).Policy, (await shop.Client.CreateQueueAsync(second)).Policy);
        Assert.Equal((6, 2), (shop.Used(OwnedResource.Topics), shop.Used(OwnedResource.Groups)));
        await shop.Admin.ReleaseUsageAsync(shop.Name, ["groups", "topics"], default);
    }

    [Fact]
    public async Task Concurrent_requests_do_not_exceed_a_quota()
    {
        using Team shop = await node.AddTeamAsync(("topics", 1));

        await Task.WhenAll(Enumerable.Range(0, 12).Select(
            i => Record.ExceptionAsync(() => shop.Client.CreateTopicAsync(new NewTopic { Topic = $"{shop.Name}{i}" })).AsTask()));

        Assert.Single(await shop.Client.GetTopicsAsync(), topic => topic.Topic.StartsWith(shop.Name, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_admin_connects_to_a_full_node_and_releases_the_leaked_connections()
    {
        using Team shop = await node.AddTeamAsync();
        using Team billing = await node.AddTeamAsync();
        await TestCluster.WaitUntilAsync(
            async () => (await shop.SendAsync($"GET /v1/topics/{shop.Name}/stream")).Status == 503, "the node to be full");
        var silent = new RawClient[ConnectionReserve.ConnectionsMax + 8];
        for (int i = 0; i < silent.Length; i++)
        {
            silent[i] = await RawClient.ConnectAsync(node.Http.BaseAddress!);
        }

        using WiberClient admin = node.ClientOf(node.TokenOf(ApiRole.Admin));

        Assert.Contains(await DiagnoseAsync(admin), each => each.Message.StartsWith("the limit connections", StringComparison.Ordinal));
        Assert.Equal(shop.Name, (await admin.GetUsageAsync(default)).Usage.Where(each => each.Resource == "connections").MaxBy(each => each.Used)!.Owner);
        await admin.ReleaseUsageAsync(shop.Name, ["connections"], default);

        Array.ForEach(silent, client => client.Dispose());
        await WaitAsync(() => node.Get<NodeLimits>().Connections.Used < TeamsNode.Attempts / 2);
        await billing.WorkAsync();
    }

    [Fact]
    public async Task Only_an_admin_logs_in_to_a_full_Kafka_port()
    {
        using Team shop = await node.AddTeamAsync();
        await WaitAsync(() => node.Get<NodeLimits>().KafkaConnections.Used == 0);
        for (int i = 0; i < TeamsNode.Attempts; i++)
        {
            await shop.ConnectAsync();
        }

        Assert.NotNull(await Record.ExceptionAsync(() => shop.ConnectAsync()));
        using KafkaWire admin = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));

        await shop.Admin.ReleaseUsageAsync(shop.Name, ["connections"], default);
        await WaitAsync(() => node.Get<NodeLimits>().KafkaConnections.Used == 0);
    }

    [Fact]
    public async Task A_rejected_token_keeps_no_connection()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/topics") { Headers = { Authorization = new("Bearer", "old") } };
        using HttpResponseMessage response = await node.Http.SendAsync(request);

        Assert.Equal((401, true), ((int)response.StatusCode, response.Headers.ConnectionClose));
    }

    [Fact]
    public async Task An_admins_topic_passes_to_its_first_publisher_and_owners_survive_a_restart()
    {
        using Team shop = await node.AddTeamAsync(("partitions", 3));
        await shop.Admin.CreateTopicAsync(new NewTopic { Topic = shop.Name });
        await shop.WorkAsync();
        Assert.Contains((await shop.Client.GetUsageAsync(default)).Usage, each => each is { Resource: "group_offsets", Used: 1 });
        await shop.Admin.PublishAsync(shop.Name, "does not take it back");
        Assert.Equal(200, (await shop.SendAsync($"PATCH /v1/topics/{shop.Name}", """{"partitions":3}""")).Status);
        Assert.Equal(409, (await shop.SendAsync($"PATCH /v1/topics/{shop.Name}", """{"partitions":4}""")).Status);
        long hash = node.Broker.Owners.Hash;

        await node.RestartAsync(keepsData: true);

        await WaitAsync(() => node.Broker.Owners.Hash == hash && shop.Used(OwnedResource.DelayedMessages) == 1);
        Assert.Equal([1, 1, 1], CountOwned(shop));
        Assert.Equal(3, shop.Used(OwnedResource.Partitions));
        await Assert.ThrowsAsync<WiberApiException>(() => shop.Admin.ReleaseUsageAsync(shop.Name, ["topics"], default));
        await shop.Admin.SetQuotasAsync("write", [], [], [shop.Name], default);
        Assert.Equal(0, shop.Used(OwnedResource.Partitions));
    }

    [Fact]
    public async Task Revoking_a_token_aborts_only_its_transactions()
    {
        using Team shop = await node.AddTeamAsync();
        await shop.Client.CreateTopicAsync(new NewTopic { Topic = shop.Name });
        var own = new WireProducer(await shop.ConnectAsync(), shop.Name);
        using KafkaWire other = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Write));
        var successor = new WireProducer(other, $"{shop.Name}-moved");
        foreach (WireProducer producer in (WireProducer[])[own, new(own.Wire, successor.Id), successor])
        {
            Assert.Equal(KafkaError.None, await producer.InitAsync(timeoutMs: 600_000));
            Assert.Equal(KafkaError.None, await producer.SendAsync(shop.Name, producer.Id));
        }

        await shop.Admin.RevokeTokenAsync(shop.Name);

        Assert.Equal(KafkaError.None, await successor.EndAsync(isCommit: true));
        Assert.Equal(2, Assert.Single((await shop.Admin.FetchAsync(shop.Name, FetchStart.Earliest)).Messages).Offset);
    }

    [Fact]
    public async Task Auto_creation_over_the_quota_is_a_permanent_Kafka_error()
    {
        using Team shop = await node.AddTeamAsync(("topics", 0));
        KafkaWire wire = await shop.ConnectAsync();
        var request = new MetadataRequest { Topics = [new() { Name = shop.Name }], AllowAutoTopicCreation = true };

        var response = await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 9, request.Write);

        Assert.Equal(KafkaError.TopicAuthorizationFailed, (KafkaError)response.Topics[0].ErrorCode);
    }

    [Fact]
    public async Task Kafka_clients_are_throttled_and_get_policy_violations()
    {
        using Team shop = await node.AddTeamAsync(("publish_rate", 1), ("groups", 0), ("transactional_ids", 0));
        await shop.Client.CreateTopicAsync(new NewTopic { Topic = shop.Name });
        KafkaWire wire = await shop.ConnectAsync();
        var join = new JoinGroupRequest
        {
            GroupId = shop.Name,
            SessionTimeoutMs = 30_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range" }],
        };
        Assert.Equal(KafkaError.PolicyViolation, await new WireProducer(wire, shop.Name).InitAsync());
        Assert.Equal(
            (short)KafkaError.PolicyViolation, (await wire.CallAsync<JoinGroupResponse>(JoinGroupRequest.ApiKey, 5, join.Write)).ErrorCode);
        var heartbeat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = shop.Name,
            MemberId = "m",
            RebalanceTimeoutMs = 30_000,
            SubscribedTopicNames = [shop.Name],
            TopicPartitions = [],
        };
        Assert.Equal(
            (short)KafkaError.GroupMaxSizeReached,
            (await wire.CallAsync<ConsumerGroupHeartbeatResponse>(ConsumerGroupHeartbeatRequest.ApiKey, 1, heartbeat.Write)).ErrorCode);
        ProduceRequest produce = Produce(shop.Name, 1_000);

        Assert.InRange((await ProduceAsync(wire)).ThrottleTimeMs, 500_000, 2_000_000);
        Task<ProduceResponse>[] held = [ProduceAsync(wire), ProduceAsync(await shop.ConnectAsync())];
        Assert.Single((await shop.Client.FetchAsync(shop.Name, FetchStart.Earliest)).Messages);
        await shop.Admin.SetQuotasAsync(shop.Name, [], ["publish_rate"], [], default);
        Assert.All(await Task.WhenAll(held), response => Assert.Equal(KafkaError.None, ErrorOf(response)));

        Task<ProduceResponse> ProduceAsync(KafkaWire on) => on.CallAsync<ProduceResponse>(ProduceRequest.ApiKey, 9, produce.Write);

        static KafkaError ErrorOf(ProduceResponse response) => (KafkaError)response.Responses[0].PartitionResponses[0].ErrorCode;
    }

    [Theory]
    [InlineData("PATCH", "nobody", """{"quotas":{"topics":1}}""", 404)]
    [InlineData("PATCH", "read", """{"quotas":{"topics":1,"topic":1}}""", 400)]
    [InlineData("PATCH", "read", """{"quotas":{"topics":-1}}""", 400)]
    [InlineData("PATCH", "read", """{"quotas":{"topics":1,"publish_rate":0}}""", 400)]
    [InlineData("PATCH", "read", """{"quotas":{"topics":1},"topics":[null]}""", 404)]
    [InlineData("PATCH", "read", """{"topics":1}""", 400)]
    [InlineData("POST", "read/release", "{}", 400)]
    [InlineData("POST", "read/release", """{"resources":["stored_bytes"]}""", 400)]
    public async Task An_invalid_request_changes_nothing(string method, string path, string body, int status)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/v1/quotas/{path}") { Content = new StringContent(body) };
        using HttpResponseMessage response = await node.Http.SendAsync(request);

        Assert.Equal(status, (int)response.StatusCode);
        Assert.Null(node.Broker.Owners.FindQuota("read", OwnedResource.Topics));
    }

    [Fact]
    public void A_publisher_that_waits_as_told_gets_its_rate()
    {
        long nowMs = 0;
        var meter = new PublishMeter(() => 1_000, () => nowMs);
        for (int i = 0; i < 1_000; i++)
        {
            nowMs += meter.FindDelayMs(default, 500);
            Assert.Equal(0, meter.FindDelayMs(default, 500));
            meter.Charge(default, 500);
        }

        Assert.Equal(((999 * 500) - FairRate.BurstMs, 1_000), (nowMs, meter.Measure()));
        nowMs += 2 * PublishMeter.WindowMs;
        Assert.Equal(0, meter.Measure());
    }

    private static long[] CountOwned(Team team) =>
        [team.Used(OwnedResource.Topics), team.Used(OwnedResource.Groups), team.Used(OwnedResource.TransactionalIds)];

    private static Task WaitAsync(Func<bool> condition) => TestCluster.WaitUntilAsync(() => Task.FromResult(condition()), "the usage");

    private async Task<ClusterFinding[]> DiagnoseAsync(WiberClient admin)
    {
        NodeStatus? status = null;
        await TestCluster.WaitUntilAsync(
            async () => await Record.ExceptionAsync(async () => status = await admin.GetStatusAsync(node.Http.BaseAddress!)) is null,
            "the status");
        return [.. LimitCheck.Run([status!])];
    }
}
