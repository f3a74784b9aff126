using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Background.Delays;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Kafka.Transactions;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Quotas;

public sealed partial class QuotaTests
{
    [Theory]
    [InlineData(ReplyAddress.RepliesTopic, """{"id":"1","payload":"x"}""", null)]
    [InlineData(ReplyAddress.RepliesTopic, """{"payload":"x"}""", "7")]
    [InlineData(null, """{"payload":"x","delayMs":9000000}""", "7")]
    public async Task Ids_in_a_shared_topic_deduplicate_only_within_a_team(string? topic, string body, string? producer)
    {
        for (int i = 0; i < 2; i++)
        {
            using Team team = await node.AddTeamAsync();
            string route = $"POST /v1/topics/{topic ?? team.Name}/messages";

            Assert.Contains("\"duplicate\":false", (await team.SendAsync(route, body, producer)).Text, StringComparison.Ordinal);
            Assert.Contains("\"duplicate\":true", (await team.SendAsync(route, body, producer)).Text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_delay_for_a_topic_without_an_owner_counts_against_the_sender()
    {
        using Team shop = await node.AddTeamAsync(("delayed_messages", 1));
        OutgoingMessage later = OutgoingMessage.Text("later") with { Id = "1", Delay = TimeSpan.FromDays(1) };
        Assert.Equal($"{shop.Name}/1", (await shop.Client.PublishAsync(ReplyAddress.RepliesTopic, later)).Id);
        await WaitAsync(() => node.Get<DelayedDelivery>().Tally.Measure(ReplyAddress.RepliesTopic).Count == 1);

        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => shop.Client.PublishAsync(ReplyAddress.RepliesTopic, later));

        Assert.Equal(WiberErrorCodes.QuotaExceeded, error.Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_open_transaction_holds_back_only_the_readers_of_its_replies(bool isCommit)
    {
        const string Topic = ReplyAddress.RepliesTopic;
        using Team shop = await node.AddTeamAsync();
        using Team billing = await node.AddTeamAsync();
        await shop.Client.PublishAsync(Topic, "creates the topic");
        var producer = new WireProducer(await shop.ConnectAsync(), shop.Name) { Key = shop.Name };
        await producer.InitAsync(timeoutMs: 600_000);
        Assert.Equal(KafkaError.None, await producer.SendAsync(Topic, "undecided"));
        await shop.Client.PublishAsync(Topic, OutgoingMessage.Text("later") with { Key = shop.Name }, Acks.Quorum, 0);
        Task<FetchAnswer> blocked = FetchAsync(shop.Name, waitSeconds: 50);
        Task<FetchAnswer> unrelated = FetchAsync(billing.Name, waitSeconds: 50);

        await billing.Client.PublishAsync(Topic, OutgoingMessage.Text("reply") with { Key = billing.Name }, Acks.Quorum, 0);

        FetchAnswer page = await unrelated;
        Assert.Equal("reply", Assert.Single(page.Messages).GetText());
        string resume = $"GET /v1/topics/{Topic}/messages?partition=0&cursor={page.Cursor}&header=correlation-id:{new string('x', 32)}";
        Assert.Equal(200, (await billing.SendAsync(resume)).Status);
        Assert.Empty((await FetchAsync(shop.Name, waitSeconds: 0)).Messages);
        Assert.Equal(KafkaError.None, await producer.EndAsync(isCommit));
        Assert.Equal(isCommit ? "undecided later" : "later", string.Join(' ', (await blocked).Messages.Select(each => each.GetText())));

        Task<FetchAnswer> FetchAsync(string key, int waitSeconds) => shop.Admin.FetchAsync(
            Topic, FetchStart.Earliest, wait: TimeSpan.FromSeconds(waitSeconds), partition: 0, filter: new MessageFilter { Key = key });
    }

    [Fact]
    public async Task A_reply_in_a_transaction_has_its_teams_id()
    {
        const string Topic = ReplyAddress.RepliesTopic;
        using Team shop = await node.AddTeamAsync();
        OutgoingMessage reply = OutgoingMessage.Text("reply") with { Id = "1", Key = shop.Name };

        await shop.Client.CommitTransactionAsync(
            shop.Name,
            await shop.Client.InitTransactionsAsync(shop.Name, null, default),
            WiberClient.EncodeFrame(Topic, 0, [reply], 4_096),
            areCopies: false,
            default);

        FetchAnswer page = await shop.Admin.FetchAsync(Topic, FetchStart.Earliest, filter: new MessageFilter { Key = shop.Name });
        Assert.Equal($"{shop.Name}/1", Assert.Single(page.Messages).Id);
    }

    [Fact]
    public async Task An_open_transaction_does_not_hide_another_teams_mirror_checkpoints()
    {
        const string Topic = TopicName.MirrorCheckpoints;
        using Team shop = await node.AddTeamAsync();
        using Team billing = await node.AddTeamAsync();
        await shop.Client.PublishAsync(Topic, OutgoingMessage.Text("first") with { Key = $"{shop.Name}/0" });
        Assert.Equal(200, (await shop.SendAsync($"PATCH /v1/topics/{Topic}", """{"cleanupPolicy":"compact"}""")).Status);
        var killed = new WireProducer(await shop.ConnectAsync(), shop.Name) { Key = $"{shop.Name}/0" };
        await killed.InitAsync(timeoutMs: 600_000);
        Assert.Equal(KafkaError.None, await killed.SendAsync(Topic, "undecided"));

        await billing.Client.PublishAsync(Topic, OutgoingMessage.Text("claim") with { Key = $"{billing.Name}/owner" });

        Assert.Equal("claim", Assert.Single((await billing.Client.FetchAsync(Topic, FetchStart.Earliest)).Messages).GetText());
        Assert.Equal("first", Assert.Single((await shop.Client.FetchAsync(Topic, FetchStart.Earliest)).Messages).GetText());
        Assert.Equal(KafkaError.None, await killed.EndAsync(isCommit: false));
    }

    [Fact]
    public async Task A_team_reaches_only_its_own_mirror_checkpoints()
    {
        const string Topic = TopicName.MirrorCheckpoints;
        using Team shop = await node.AddTeamAsync();
        await shop.Admin.PublishAsync(Topic, OutgoingMessage.Text("bank") with { Key = "bank/0" });
        await shop.Client.PublishAsync(Topic, OutgoingMessage.Text("own") with { Key = $"{shop.Name}/0" });
        KafkaWire wire = await shop.ConnectAsync();
        var fetch = new FetchRequest { Topics = [new() { Topic = Topic, Partitions = [new() { PartitionMaxBytes = 9_000 }] }] };
        await wire.SendAsync(FetchRequest.ApiKey, 12, fetch.Write);

        foreach (string text in (string[])
            [Encoding.Latin1.GetString((await wire.ReceiveAsync())!), (await shop.SendAsync($"GET /v1/topics/{Topic}/messages")).Text])
        {
            Assert.Contains(shop.Name, text, StringComparison.Ordinal);
            Assert.DoesNotContain("bank", text, StringComparison.Ordinal);
        }

        Assert.Equal(403, (await shop.SendAsync($"POST /v1/topics/{Topic}/messages", """{"key":"bank/0","payload":1}""")).Status);
        Assert.Equal(403, (await shop.SendAsync($"PUT /v1/groups/{shop.Name}/members/m", $$"""{"topics":["{{Topic}}"]}""")).Status);
        Assert.Equal(403, (await shop.SendAsync($"GET /v1/topics/{Topic}/batches")).Status);
        Assert.Equal(403, (await shop.SendAsync($"DELETE /v1/topics/{Topic}")).Status);
        foreach (string change in (string[])["""{"cleanupPolicy":"delete","retentionMs":1000}""", """{"messageBytesMax":1}"""])
        {
            Assert.Equal(403, (await shop.SendAsync($"PATCH /v1/topics/{Topic}", change)).Status);
        }
    }
}
