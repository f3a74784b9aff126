using Wiber.Admin.Reading;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Messages;
using Wiber.Fixtures.Client.Consuming;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Groups;

/// <summary>A dead letter returns to the partition that it came from, if that still exists.</summary>
public sealed class SendBackTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Theory]
    [InlineData("kept", 5)]
    [InlineData("recreated", 0)]
    public async Task A_dead_letter_returns_to_its_partition(string topic, int expected)
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = 8 });
        Assert.NotEqual(5, KeyPartition.Of("ana", 8));
        await client.PublishAsync(topic, OutgoingMessage.Text("x") with { Key = "ana" }, partition: 5);
        await using (GroupConsumer consumer = await GroupConsumer.JoinAsync(
            client, topic, new() { Topics = [topic], Retry = new RetryOptions { Attempts = 1 } }))
        {
            await using IAsyncEnumerator<Message> messages =
                consumer.ReceiveAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
            await messages.MoveNextAsync();
            await consumer.FailAsync("no price");
        }

        if (topic == "recreated")
        {
            await client.DeleteTopicAsync(topic);
        }

        Message letter = Assert.Single((await client.FetchAsync(topic + DeadLetter.TopicSuffix, FetchStart.Earliest)).Messages);
        SentBackLetter sent = await client.SendBackAsync(DeadLetter.Find(letter)!);

        Assert.Equal((topic, expected, true), (sent.Stored.Topic, sent.Stored.Partition, sent.IsRemoved));
    }

    [Fact]
    public async Task Receivers_without_a_group_skip_the_copy()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        foreach (string origin in (string[])["skipped", "elsewhere"])
        {
            await client.PublishAsync(
                "skipped", OutgoingMessage.Text(origin) with { HeaderList = DeadLetter.CreateRepublishedHeaders([], origin, "g") });
        }

        var source = new ClusterSource(client, "skipped");
        var reader = new TopicReader(source, _ => { });
        var inspector = new TopicReader(new ClusterSource(client, "skipped") { IncludesSentBack = true }, _ => { });

        Assert.Equal(1, (await reader.ReadAsync(FetchStart.Earliest, timeout.Token).FirstAsync(timeout.Token)).Offset);
        Assert.Equal(1, (await reader.FollowAsync(FetchStart.Earliest, timeout.Token).FirstAsync(timeout.Token)).Offset);
        Assert.Equal(0, (await inspector.ReadAsync(FetchStart.Earliest, timeout.Token).FirstAsync(timeout.Token)).Offset);
    }

    [Fact]
    public async Task Only_a_request_that_could_be_a_members_receives_the_copy()
    {
        const string topic = "hidden";
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        await client.PublishAsync(topic, "original");
        await client.ResetGroupAsync(topic, new() { Topic = topic, To = "latest" });
        await client.PublishAsync(
            topic, OutgoingMessage.Text("x") with { HeaderList = DeadLetter.CreateRepublishedHeaders([], topic, topic) });
        async Task<bool> HasCopyAsync(string query, string accept = "application/json")
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"/v1/topics/{topic}/messages?{query}");
            request.Headers.Add("Accept", accept);
            using HttpResponseMessage response = await node.Http.SendAsync(request);
            string body = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
            return body.Contains(DeadLetterHeaders.SentBackTo, StringComparison.Ordinal);
        }

        Assert.False(await HasCopyAsync("from=earliest"));
        Assert.True(await HasCopyAsync("partition=0&offset=0"));
        Assert.True(await HasCopyAsync("cursor=0-1"));
        Assert.True(await HasCopyAsync("partition=0&offset=1"));
        Assert.False(await HasCopyAsync("partition=0&offset=1", "application/json;sent-back=false"));
        Assert.True(await HasCopyAsync("last=1", "application/json;sent-back=true"));
        Assert.Equal(0, Assert.Single((await client.FetchAsync(topic, FetchStart.Last(1), partition: 0)).Messages).Offset);

        // The requests of a released mirror, and of a released wiber history.
        Assert.True(await HasCopyAsync("partition=0&offset=0", StoredMessageFrame.MediaType));
        Assert.False(await HasCopyAsync("last=5", StoredMessageFrame.MediaType));

        await client.ResetGroupAsync(topic, new() { Topic = topic, To = "latest" });
        FetchAnswer page = await client.FetchAsync(topic, FetchStart.At(1), partition: 0);
        Assert.Equal((0, 2L), (page.Messages.Count, page.NextOffset));

        // A member of a group without a commit chooses its own start.
        await client.DeleteGroupAsync(topic);
        await client.JoinGroupAsync(topic, "member", new() { Topics = [topic], SessionTimeoutMs = 300_000 });
        Assert.True(await HasCopyAsync("partition=0&offset=0"));
        Assert.True(await HasCopyAsync("from=earliest"));
        Assert.False(await HasCopyAsync("last=5"));
    }

    [Fact]
    public async Task A_copy_by_release_0_2_is_skipped_but_its_dead_letter_is_not()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        var mark = new MessageHeader(DeadLetterHeaders.SentBackTo, "g");
        var reason = new MessageHeader(DeadLetterHeaders.Reason, "no price");
        await client.PublishAsync("legacy", OutgoingMessage.Text("copy") with { Id = "dead:g:1:0:0", HeaderList = [mark] });
        await client.PublishAsync("legacy", OutgoingMessage.Text("letter") with { Id = "dead:g:1:0:1", HeaderList = [mark, reason] });

        Assert.Equal("letter", Assert.Single((await client.FetchAsync("legacy", FetchStart.Earliest)).Messages).GetText());
    }

    [Fact]
    public async Task A_message_is_sent_back_again_after_its_dead_letter_topic_was_recreated()
    {
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await client.PublishAsync("twice", "x");
        for (int expectedOffset = 1; expectedOffset <= 2; expectedOffset++)
        {
            await using (GroupConsumer consumer = await GroupConsumer.JoinAsync(
                client, "twice", new() { Topics = ["twice"], Retry = new RetryOptions { Attempts = 1 } }))
            {
                await using IAsyncEnumerator<Message> messages =
                    consumer.ReceiveAsync(timeout.Token).GetAsyncEnumerator(timeout.Token);
                await messages.MoveNextAsync();
                await consumer.FailAsync("no price");
            }

            Message letter = Assert.Single((await client.FetchAsync("twice.dead", FetchStart.Earliest)).Messages);
            PublishAnswer stored = (await client.SendBackAsync(DeadLetter.Find(letter)!)).Stored;

            Assert.Equal((false, expectedOffset), (stored.Duplicate, stored.Offset));
            await client.DeleteTopicAsync("twice.dead");
            await client.DeleteGroupAsync("twice");
        }
    }
}
