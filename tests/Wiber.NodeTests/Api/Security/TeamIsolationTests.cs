using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Hosting;
using Wiber.Client.Security;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.Protocol.Api;
using Wiber.Protocol.Security;
using Wiber.Testing;
using static Wiber.NodeTests.Api.Security.TwoTeamsNode;

namespace Wiber.NodeTests.Api.Security;

/// <summary>
/// Goal: a team's token neither reveals nor reaches another team's topics and groups, and a monitoring token reads no message.
/// Method: every route that the node maps is called with the bank's names and the shop's token. A route must be denied unless it
/// is listed here, and a listed one must not mention the bank. The indirect ways follow: groups, delays, replies and lists.
/// </summary>
public sealed partial class TeamIsolationTests(TwoTeamsNode node) : IClassFixture<TwoTeamsNode>
{
    /// <summary>Routes that list the bank's resources to an admin.</summary>
    private static readonly string[] Lists =
        ["GET /v1/topics", "GET /v1/groups", "GET /v1/transactions", "GET /v1/schedules", "GET /v1/quotas", "GET /metrics", "GET /status"];

    /// <summary>Routes about the nodes, and those whose topics are in the body or the query, which have tests of their own.</summary>
    private static readonly string[] OfAnyTeam =
    [
        "GET /healthz", "GET /readyz", "GET /openapi.json", "GET /v1/nodes", "GET /v1/status", "GET /v1/time",
        "GET /v1/time/stats", "GET /v1/peer-messages", "GET /v1/isolation", "GET /v1/ordering", "GET /heartbeat", "GET /time",
        "GET /clock", "GET /time/stats", "GET /ordering/status", "POST /time/correct", "POST /request_vote",
        "POST /append_entries", "POST /v1/topics", "POST /v1/batches", "GET /v1/publish", "GET /v1/certificate",
        "GET /v1/raft-events", "GET /v1/token", "DELETE /v1/transactions/{number}", "POST /v1/wait", "GET /v1/jobs", "GET /v1/jobs/causes",
        "GET /v1/jobs/search", "GET /v1/queue-history",
        "PUT /v1/schedules/{schedule}", "DELETE /v1/schedules/{schedule}", "POST /v1/schedules/{schedule}/pause",
        "POST /v1/schedules/{schedule}/resume", "POST /v1/schedules/{schedule}/run",
    ];

    private IEnumerable<string> Routes => node.AllRoutes.Where(route => !route.StartsWith("OPTIONS ", StringComparison.Ordinal));

    [Fact]
    public async Task Every_route_is_denied_to_another_team_or_reveals_nothing()
    {
        foreach (string route in Routes)
        {
            (HttpStatusCode status, string text) = await SendAsync(node.TeamToken, WithNames(route));

            bool isOpen = Lists.Contains(route) || OfAnyTeam.Contains(route);
            Assert.Equal((route, !isOpen), (route, status == HttpStatusCode.Forbidden));
            Assert.False(isOpen && Reveals(text), $"{route}: {text}");
        }

        foreach (string route in Lists)
        {
            Assert.True(Reveals((await SendAsync(node.TokenOf(ApiRole.Admin), route)).Text), route);
        }
    }

    [Fact]
    public async Task No_route_gives_a_message_to_a_monitoring_token()
    {
        string monitor = node.TokenOf(ApiRole.Monitor);
        foreach (string route in Routes)
        {
            foreach (string topic in (string[])[Topic, PlannedDelivery.WaitingTopic, ReplyAddress.RepliesTopic])
            {
                string text = (await SendAsync(monitor, WithNames(route, topic))).Text;
                Assert.False(text.Contains(Secret, StringComparison.Ordinal), $"{route} of {topic}: {text}");
            }
        }

        Assert.Contains($"group=\"{BankGroup}\"", (await SendAsync(monitor, "GET /metrics")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("POST /v1/topics", """{"topic":"TOPIC"}""")]
    [InlineData("PUT /v1/schedules/a", """{"cron":"@daily","topic":"TOPIC","message":{"payload":""}}""")]
    [InlineData("PUT /v1/groups/shop-a/members/m", """{"topics":["shop.orders","TOPIC"]}""")]
    [InlineData("PUT /v1/groups/shop-b/members/m", """{"topics":["TOPIC"],"queue":true}""")]
    [InlineData("PUT /v1/queues/shop-c", """{"topic":"TOPIC"}""")]
    [InlineData("POST /v1/groups/shop-a/commits", """{"offsets":[{"topic":"TOPIC","partition":0,"offset":0}]}""")]
    [InlineData("POST /v1/topics/shop.orders.dead/messages", """{"payload":"forged","headers":{"wiber-dead-topic":"TOPIC"}}""")]
    [InlineData($"POST /v1/groups/{SharedQueue}/jobs/cancel", """{"jobs":[{"topic":"TOPIC","partition":0,"offset":0}]}""")]
    [InlineData("POST /v1/groups/shop-a/reset", """{"topic":"TOPIC","to":"latest"}""")]
    [InlineData(
        "POST /v1/groups/shop-a/attempts",
        """{"topic":"TOPIC","partition":0,"offset":0,"reason":"copy it","attempts":1,"deadTopic":"shop.copies"}""")]
    [InlineData(
        "POST /v1/groups/shop-a/attempts",
        """{"topic":"shop.orders","partition":0,"offset":0,"reason":"store it there","attempts":1,"deadTopic":"TOPIC"}""")]
    public async Task A_foreign_topic_in_a_body_is_denied_whether_or_not_it_exists(string route, string body)
    {
        foreach (string topic in (string[])[Topic, "bank.unknown", PlannedDelivery.WaitingTopic])
        {
            (HttpStatusCode status, _) =
                await SendAsync(node.TeamToken, route, body.Replace("TOPIC", topic, StringComparison.Ordinal));
            Assert.Equal((topic, HttpStatusCode.Forbidden), (topic, status));
        }
    }

    [Fact]
    public async Task Batches_and_the_publish_connection_deny_a_foreign_topic_before_they_look_at_it()
    {
        using WiberClient shop = node.ClientOf(node.TeamToken);
        for (int i = 0; i < 20; i++)
        {
            // The client opens its publish connection after its first messages.
            await shop.PublishAsync("shop.warmup", "own");
            await AssertForbiddenAsync(shop.PublishAsync(Topic, "foreign", partition: 99));
        }

        await AssertForbiddenAsync(shop.PublishBatchAsync(Topic, 99, ["foreign"]));
        await AssertForbiddenAsync(
            shop.PublishAsync(Topic, OutgoingMessage.Text("later") with { Delay = TimeSpan.FromHours(1) }));
    }

    [Fact]
    public async Task A_shared_group_neither_shows_nor_delivers_the_other_teams_topic()
    {
        (string Route, string? Body, HttpStatusCode Status)[] requests =
        [
            ($"GET /v1/groups/{SharedGroup}", null, HttpStatusCode.OK),
            ($"GET /v1/groups/{SharedQueue}", null, HttpStatusCode.OK),
            ($"GET /v1/groups/{SharedQueue}/jobs", null, HttpStatusCode.OK),
            ($"POST /v1/groups/{SharedGroup}/members/{Member}/heartbeat",
                $$"""{"joinedAt":{{node.JoinedAt[SharedGroup]}},"generation":0}""", HttpStatusCode.Forbidden),
            ($"POST /v1/groups/{SharedQueue}/members/{Member}/leases",
                $$"""{"joinedAt":{{node.JoinedAt[SharedQueue]}},"after":0,"max":1}""", HttpStatusCode.Forbidden),
        ];
        foreach ((string route, string? body, HttpStatusCode expected) in requests)
        {
            (HttpStatusCode status, string text) = await SendAsync(node.TeamToken, route, body);
            Assert.Equal((route, expected, false), (route, status, Reveals(text)));
            Assert.True(Reveals((await SendAsync(node.TokenOf(ApiRole.Admin), route, body)).Text), route);
        }
    }

    [Fact]
    public async Task A_monitor_token_gets_an_error_instead_of_an_empty_list_of_jobs()
    {
        (HttpStatusCode status, _) = await SendAsync(node.TokenOf(ApiRole.Monitor), $"GET /v1/groups/{SharedQueue}/jobs", null);

        Assert.Equal(HttpStatusCode.Forbidden, status);
    }

    [Fact]
    public async Task A_transaction_reaches_no_foreign_topic_group_or_transaction()
    {
        using KafkaWire wire = await KafkaWire.ConnectAsync(node, node.TeamToken);
        Assert.Equal(KafkaError.TransactionalIdAuthorizationFailed, await new WireProducer(wire, Writer).InitAsync());
        var own = new WireProducer(wire, "shop-writer");
        Assert.Equal(KafkaError.None, await own.InitAsync());

        Assert.Equal([KafkaError.TopicAuthorizationFailed], await own.AddAsync(Topic));
        Assert.Equal(KafkaError.TopicAuthorizationFailed, await own.SendAsync(Topic, "foreign"));
        Assert.Equal(KafkaError.TopicAuthorizationFailed, await own.StageAsync("shop-staged", Topic, 1));
        Assert.Equal(KafkaError.GroupAuthorizationFailed, await own.StageAsync(BankGroup, "shop.orders", 1));

        var open = Assert.Single(node.Broker.Transactions.DescribeOpen());
        (own.ProducerId, own.Epoch) = (open.Producer.ProducerId, open.Producer.Epoch);
        Assert.Equal(KafkaError.InvalidProducerIdMapping, await own.SendAsync("shop.orders", "into the bank's transaction"));
        Assert.Equal(KafkaError.InvalidProducerIdMapping, await own.EndAsync(isCommit: false));
        Assert.Equal(HttpStatusCode.NotFound,
            (await SendAsync(node.TeamToken, $"DELETE /v1/transactions/{open.BeganAt.Value}")).Status);
        Assert.Single(node.Broker.Transactions.DescribeOpen());
    }

    [Fact]
    public async Task A_team_lists_and_cancels_only_its_own_delayed_messages()
    {
        const string Waiting = PlannedDelivery.WaitingTopic;
        using WiberClient shop = node.ClientOf(node.TeamToken);
        PublishAnswer own =
            await shop.PublishAsync("shop.orders", OutgoingMessage.Text("later") with { Delay = TimeSpan.FromDays(1) });

        Assert.Equal([own.Offset!.Value],
            (await shop.FetchAsync(Waiting, FetchStart.Earliest)).Messages.Select(each => each.Offset));
        foreach (string query in (string[])["last=10", "order=timestamp", "text=pin"])
        {
            (HttpStatusCode status, string text) = await SendAsync(node.TeamToken, $"GET /v1/topics/{Waiting}/messages?{query}");
            Assert.Equal((query, HttpStatusCode.OK, false), (query, status, Reveals(text)));
        }

        await AssertForbiddenAsync(shop.FetchBatchesAsync(Waiting, 0, 0));
        Assert.False(Reveals(await AssertForbiddenAsync(shop.DeleteMessageAsync(Waiting, 0, node.DelayedOffset))));
        await shop.DeleteMessageAsync(Waiting, 0, own.Offset.Value);
        Assert.Empty((await shop.FetchAsync(Waiting, FetchStart.Earliest)).Messages);
    }

    [Fact]
    public async Task A_pattern_that_matches_a_shared_topic_does_not_open_it()
    {
        using WiberClient web =
            node.ClientOf(await node.AddTokenAsync("web", ApiRole.Admin, TokenRights.Of(ApiRole.Admin, ["w*"])));
        var forged = new PlannedDelivery { Topic = Topic, Time = DateTimeOffset.UnixEpoch };

        await AssertForbiddenAsync(
            web.PublishAsync(PlannedDelivery.WaitingTopic,
                OutgoingMessage.Text("forged") with { HeaderList = forged.ToHeaders() }));
        await AssertForbiddenAsync(web.DeleteTopicAsync(PlannedDelivery.WaitingTopic));
        await AssertForbiddenAsync(web.FetchAsync(ReplyAddress.RepliesTopic, FetchStart.Earliest));
        await AssertForbiddenAsync(web.FetchAsync(
            ReplyAddress.RepliesTopic,
            FetchStart.Earliest,
            filter: new MessageFilter { Headers = new Dictionary<string, string> { [ReplyHeaders.CorrelationId] = "1" } }));
        Assert.Empty(await web.GetTopicsAsync());
    }

    [Fact]
    public async Task A_writer_of_one_topic_uses_delays_queues_dead_letters_and_replies()
    {
        using WiberClient client = node.ClientOf(
            await node.AddTokenAsync("mail", ApiRole.Write, TokenRights.Of(ApiRole.Write, ["mail"], ["mailers"])));
        await client.PublishAsync("mail", OutgoingMessage.Text("delayed") with { Delay = TimeSpan.FromMilliseconds(1) });
        using WiberClient admin = node.ClientOf(node.TokenOf(ApiRole.Admin));
        await admin.EnsureQueueAsync("mailers", "mail");
        long joinedAt = (await client.JoinGroupAsync(
            "mailers", "m", new GroupJoin { Topics = ["mail"], Queue = true, SessionTimeoutMs = 300_000 })).JoinedAt;
        var poll = new LeaseRequest { JoinedAt = joinedAt, After = 0, Max = 1, Attempts = 1 };

        LeaseResponse lease = await client.LeaseAsync("mailers", "m", poll, TimeSpan.FromSeconds(30));
        JobFailure failure =
            new() { Topic = "mail", Partition = 0, Offset = Assert.Single(lease.Messages).Offset, Reason = "no" };
        await client.LeaseAsync("mailers", "m", poll with { After = lease.Lease, Max = 0, Failed = [failure] });
        Assert.Single((await client.FetchAsync("mail.dead", FetchStart.Earliest)).Messages);

        Task<Message> reply = client.RequestAsync("mail", "ping", new RequestOptions { Timeout = TimeSpan.FromSeconds(60) });
        lease = await client.LeaseAsync("mailers", "m", poll with { After = lease.Lease }, TimeSpan.FromSeconds(30));
        await client.ReplyAsync(Assert.Single(lease.Messages), "pong");
        Assert.Equal("pong", (await reply).Payload.GetString());
    }

    [Fact]
    public async Task A_hosted_consumer_dead_letters_with_a_teams_token()
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Configuration["ConnectionStrings:wiber"] = node.Http.BaseAddress!.ToString();
        builder.AddWiber(configure: options => options with { Token = node.TeamToken }).UseJson(JsonSerializerOptions.Web);
        builder.Services.AddWiberWorker<string>("shop-hosted", (_, _, _) => throw new InvalidOperationException("no"), new() { Attempts = 1 });
        using WiberClient admin = node.ClientOf(node.TokenOf(ApiRole.Admin));
        await admin.EnsureQueueAsync("shop-hosted", "shop.jobs");
        using IHost host = builder.Build();
        await host.StartAsync();

        await host.Services.GetRequiredService<WiberClient>()
            .PublishAsync("shop.jobs", OutgoingMessage.Text("job") with { Delay = TimeSpan.FromMilliseconds(1) });

        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.FindBounds("shop.jobs.dead", 0)?.EndOffset == 1), "the dead letter");
        await host.StopAsync();
    }

    [Fact]
    public async Task Messages_that_an_ordered_read_holds_are_listed_only_to_their_readers()
    {
        using WiberClient admin = node.ClientOf(node.TokenOf(ApiRole.Admin));
        using HttpResponseMessage stream = await node.Http.GetAsync(
            "/v1/topics/bank.held/stream?order=timestamp&windowMs=60000&from=earliest", HttpCompletionOption.ResponseHeadersRead);
        stream.EnsureSuccessStatusCode();
        await admin.PublishAsync("bank.held", OutgoingMessage.Text(Secret) with { Id = Secret });

        foreach (string route in (string[])["GET /v1/ordering", "GET /ordering/status"])
        {
            await TestCluster.WaitUntilAsync(
                async () => Reveals((await SendAsync(node.TokenOf(ApiRole.Read), route)).Text), "the message to be held");
            Assert.False(Reveals((await SendAsync(node.TeamToken, route)).Text), route);
            Assert.False(Reveals((await SendAsync(node.TokenOf(ApiRole.Monitor), route)).Text), route);
        }
    }

    [Fact]
    public async Task Kafka_lists_and_topic_ids_reveal_nothing_of_another_team()
    {
        using KafkaWire admin = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        using KafkaWire shop = await KafkaWire.ConnectAsync(node, node.TeamToken);
        var byName = new MetadataRequest { Topics = [new() { Name = Topic }] };
        Guid id = (await admin.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, byName.Write)).Topics[0].TopicId;
        (short Key, short Version, Action<KafkaWriter, short> Write)[] requests =
        [
            (MetadataRequest.ApiKey, 12, new MetadataRequest { Topics = null }.Write),
            (MetadataRequest.ApiKey, 12, new MetadataRequest { Topics = [new() { Name = null, TopicId = id }] }.Write),
            (FetchRequest.ApiKey, 16, new FetchRequest
            {
                MaxBytes = 1_000, Topics = [new() { TopicId = id, Partitions = [new() { PartitionMaxBytes = 1_000 }] }],
            }.Write),
            (ListGroupsRequest.ApiKey, 5, new ListGroupsRequest().Write),
            (ListTransactionsRequest.ApiKey, 0, new ListTransactionsRequest().Write),
            (DescribeLogDirsRequest.ApiKey, 4, new DescribeLogDirsRequest { Topics = null }.Write),
            (DescribeGroupsRequest.ApiKey, 5, new DescribeGroupsRequest { Groups = [SharedGroup] }.Write),
            (OffsetFetchRequest.ApiKey, 7, new OffsetFetchRequest { GroupId = SharedGroup, Topics = null }.Write),
            (OffsetFetchRequest.ApiKey, 8,
                new OffsetFetchRequest { Groups = [new() { GroupId = SharedGroup, Topics = null }] }.Write),
        ];
        foreach ((short key, short version, Action<KafkaWriter, short> write) in requests)
        {
            string name = $"{KafkaApis.NameOf(key)} v{version}";
            Assert.Equal((name, true, false),
                (name, await RevealsAsync(admin, key, version, write), await RevealsAsync(shop, key, version, write)));
        }

        var deletion = new DeleteTopicsRequest { Topics = [new() { Name = null, TopicId = id }] };
        Assert.False(await RevealsAsync(shop, DeleteTopicsRequest.ApiKey, 6, deletion.Write));
        Assert.NotNull(node.Broker.FindTopic(Topic));
    }

    [Fact]
    public async Task A_Kafka_subscription_neither_reaches_nor_reveals_the_topics_of_another_team()
    {
        using KafkaWire admin = await KafkaWire.ConnectAsync(node, node.TokenOf(ApiRole.Admin));
        using KafkaWire shop = await KafkaWire.ConnectAsync(node, node.TeamToken);
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = "shop-848", MemberId = "a", RebalanceTimeoutMs = 60_000, SubscribedTopicRegex = ".*accounts",
        };
        Assert.Empty((await JoinAsync(shop)).Assignment!.TopicPartitions);

        (join.MemberId, join.SubscribedTopicNames) = ("b", [Topic]);
        Assert.Equal(KafkaError.TopicAuthorizationFailed, (KafkaError)(await JoinAsync(shop)).ErrorCode);
        Assert.NotEmpty((await JoinAsync(admin)).Assignment!.TopicPartitions);
        var describe = new ConsumerGroupDescribeRequest { GroupIds = [join.GroupId] };
        Assert.True(await RevealsAsync(admin, ConsumerGroupDescribeRequest.ApiKey, 1, describe.Write));
        Assert.False(await RevealsAsync(shop, ConsumerGroupDescribeRequest.ApiKey, 1, describe.Write));

        Task<ConsumerGroupHeartbeatResponse> JoinAsync(KafkaWire wire) =>
            wire.CallAsync<ConsumerGroupHeartbeatResponse>(ConsumerGroupHeartbeatRequest.ApiKey, 1, join.Write);
    }

    [Fact]
    public async Task Kafka_errors_and_authorized_operations_are_per_topic()
    {
        const int ReadWriteDescribeAndConfigs = (1 << 3) | (1 << 4) | (1 << 8) | (1 << 10);
        using KafkaWire wire = await KafkaWire.ConnectAsync(
            node, await node.AddTokenAsync("till", ApiRole.Write, TokenRights.Of(ApiRole.Write, ["shop.*"], ["shop-*"])));
        string[] topics = ["shop.orders", Topic, "bank.unknown"];
        KafkaError[] expected = [KafkaError.None, KafkaError.TopicAuthorizationFailed, KafkaError.TopicAuthorizationFailed];

        var lookup = new MetadataRequest
        {
            Topics = [.. topics.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
            IncludeTopicAuthorizedOperations = true,
        };
        MetadataResponse metadata = await wire.CallAsync<MetadataResponse>(MetadataRequest.ApiKey, 12, lookup.Write);
        Assert.Equal(expected, metadata.Topics.Select(topic => (KafkaError)topic.ErrorCode));
        Assert.Equal(ReadWriteDescribeAndConfigs, metadata.Topics[0].TopicAuthorizedOperations);

        var commit = new OffsetCommitRequest
        {
            GroupId = "shop-till",
            Topics = [.. topics.Select(
                name => new OffsetCommitRequest.OffsetCommitRequestTopic { Name = name, Partitions = [new()] })],
        };
        OffsetCommitResponse committed = await wire.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write);
        Assert.Equal(expected, committed.Topics.Select(topic => (KafkaError)topic.Partitions[0].ErrorCode));
        Assert.Single(node.Broker.Groups.FindOffsets("shop-till")!);

        var fetch = new OffsetFetchRequest
        {
            GroupId = SharedGroup, Topics = [new() { Name = Topic, PartitionIndexes = [0] }],
        };
        var fetched = (await wire.CallAsync<OffsetFetchResponse>(OffsetFetchRequest.ApiKey, 7, fetch.Write))
            .Topics[0].Partitions[0];
        Assert.Equal((KafkaError.TopicAuthorizationFailed, -1L), ((KafkaError)fetched.ErrorCode, fetched.CommittedOffset));
    }

    private static bool Reveals(string text) =>
        text.Contains(Name, StringComparison.Ordinal) || text.Contains(Secret, StringComparison.Ordinal);

    private static async Task<bool> RevealsAsync(KafkaWire wire, short key, short version, Action<KafkaWriter, short> write)
    {
        await wire.SendAsync(key, version, write);
        return Reveals(Encoding.Latin1.GetString((await wire.ReceiveAsync())!));
    }

    private static async Task<string> AssertForbiddenAsync(Task call)
    {
        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => call);
        Assert.Equal(WiberErrorCodes.Forbidden, error.Code);
        return error.Message;
    }

    private static string WithNames(string route, string topic = Topic) =>
        Placeholder().Replace(route, match => match.Value switch
    {
        "{topic}" => topic,
        "{group}" => BankGroup,
        "{member}" => Member,
        "{id}" => Writer,
        _ => "0",
    });

    [GeneratedRegex(@"\{\w+\}")]
    private static partial Regex Placeholder();

    private async Task<(HttpStatusCode Status, string Text)> SendAsync(string token, string route, string? body = null)
    {
        string[] parts = route.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", token);
        using HttpResponseMessage response = await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        bool isEndless = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
        return (response.StatusCode, isEndless ? Secret : await response.Content.ReadAsStringAsync());
    }
}
