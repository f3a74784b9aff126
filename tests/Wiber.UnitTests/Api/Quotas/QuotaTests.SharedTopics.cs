using System.Text;
using Wiber.Client.Api;
using Wiber.Client.Mirroring;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.UnitTests.Api.Kafka;
using Wiber.UnitTests.Api.Kafka.Transactions;

namespace Wiber.UnitTests.Api.Quotas;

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
        await WaitAsync(() => node.Context.Delays.Tally.Measure(ReplyAddress.RepliesTopic).Count == 1);

        WiberApiException error =
            await Assert.ThrowsAsync<WiberApiException>(() => shop.Client.PublishAsync(ReplyAddress.RepliesTopic, later));

        Assert.Equal(WiberErrorCodes.QuotaExceeded, error.Code);
    }

    [Fact]
    public async Task A_teams_transaction_cannot_hold_back_replies()
    {
        using Team shop = await node.AddTeamAsync();
        await shop.Client.PublishAsync(ReplyAddress.RepliesTopic, "plain");
        var producer = new WireProducer(await shop.ConnectAsync(), shop.Name);
        await producer.InitAsync();

        Assert.Equal(KafkaError.TopicAuthorizationFailed, await producer.SendAsync(ReplyAddress.RepliesTopic, "undecided"));
    }

    [Fact]
    public async Task A_team_reaches_only_its_own_mirror_checkpoints()
    {
        const string Topic = ClusterMirror.CheckpointTopic;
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
    }
}
