using System.Net;
using System.Net.Http.Headers;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Messages;
using Wiber.Fixtures.Client;
using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Publishing;

/// <summary>
/// Goal: a large publish is sent encoded, and has the same effect and results as its JSON form. Method: a real node.
/// </summary>
public sealed class EncodedPublishTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(1, null)]
    [InlineData(5, null)]
    [InlineData(5, 3)]
    public async Task The_JSON_form_of_a_request_is_its_duplicate_with_the_same_results(int partitions, int? partition)
    {
        string topic = await CreateAsync(partitions);
        OutgoingMessage[] messages =
        [
            .. SampleMessages.All.Select(row => row.Data),
            .. Enumerable.Range(0, 200).Select(i => OutgoingMessage.Text($"{i}") with { Key = i % 7 == 0 ? null : $"k{i % 20}" }),
            OutgoingMessage.Text("empty key") with { Key = "" },
        ];

        IReadOnlyList<PublishAnswer> answers = await _client.PublishAsync(topic, messages, partition: partition);
        PublishBody json = PublishBody.Of(messages);
        string path = partition is null ? $"{topic}/messages" : $"{topic}/messages?partition={partition}";
        using HttpResponseMessage retry = await PostAsync(path, json.Bytes, json.ContentType, _client.ProducerId);

        Assert.Equal(partitions, Assert.IsType<PublishSummary>(answers).PartitionCount);
        Assert.Equal(partition is null ? partitions : 1, answers.DistinctBy(answer => answer.Partition).Count());
        Assert.Equal(
            answers.Select(answer => answer with { Duplicate = true }),
            PublishAnswerReader.Read(await retry.Content.ReadAsByteArrayAsync()));
    }

    [Fact]
    public async Task Duplicates_have_the_position_and_time_of_their_originals()
    {
        string topic = await CreateAsync(partitions: 1);
        OutgoingMessage[] messages = [.. Enumerable.Range(0, 400).Select(i => OutgoingMessage.Text("x") with { Id = $"id-{i}" })];
        var first = new List<PublishAnswer>();
        foreach (OutgoingMessage[] request in messages.Chunk(100))
        {
            first.AddRange(await _client.PublishAsync(topic, request));
        }

        await _client.DeleteMessageAsync(topic, 0, 95);
        int[] again = [399, 0, .. Enumerable.Range(90, 120), 226, 300, 0];

        IReadOnlyList<PublishAnswer> answers = await _client.PublishAsync(topic, [.. again.Select(i => messages[i]), "new"]);

        Assert.Equal(
            again.Where(i => i != 95).Select(i => first[i] with { Duplicate = true }),
            answers.Where(answer => answer.Id != "id-95").SkipLast(1));
        Assert.False(answers[^1].Duplicate);
    }

    [Fact]
    public async Task A_request_with_weaker_acks_has_partitions_but_no_offsets()
    {
        string topic = await CreateAsync(partitions: 3);
        OutgoingMessage[] messages =
            [.. Enumerable.Range(0, 64).Select(i => OutgoingMessage.Text("x") with { Key = $"{i}", Id = $"{i}" })];

        IReadOnlyList<PublishAnswer> answers = await _client.PublishAsync(topic, messages, Acks.Leader);

        Assert.IsType<PublishSummary>(answers);
        Assert.Equal(
            messages.Select(each => new PublishAnswer { Topic = topic, Partition = KeyPartition.Of(each.Key, 3) }), answers);
    }

    [Fact]
    public async Task A_message_over_the_limit_of_the_topic_is_named_and_nothing_is_stored()
    {
        await _client.CreateTopicAsync(new NewTopic { Topic = "small", MessageBytesMax = 2_000 });
        OutgoingMessage[] messages =
            [.. Enumerable.Range(0, 100).Select(i => OutgoingMessage.Text(new string('x', i == 70 ? 2_001 : 1)))];

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => _client.PublishAsync("small", messages));

        Assert.Contains("message 70: the payload exceeds the topic's limit of 2000 bytes", error.Message);
        Assert.Equal(0, (await _client.GetTopicAsync("small")).Partitions[0].EndOffset);
    }

    [Theory]
    [InlineData("other", 0, 0UL, 0, "must be one batch")]
    [InlineData("bad", 1, 0UL, 0, "must be one batch")]
    [InlineData("bad", 0, 7UL, 0, "must be one batch")]
    [InlineData("bad", 0, 0UL, 1, "must be one batch")]
    [InlineData("bad", 0, 0UL, -1, "truncated")]
    public async Task An_invalid_body_is_rejected(string topic, int partition, ulong producer, int extraBytes, string reason)
    {
        var batch = new MessageBatchWriter(BatchFrame.HeaderBytes);
        batch.Begin(topic, partition, producer);
        batch.TryAdd(new MessageContent { Payload = "x" }, out _);
        byte[] body = batch.Frame().ToArray();
        Array.Resize(ref body, body.Length + extraBytes);

        using HttpResponseMessage response = await PostAsync("bad/messages", body, BatchFrame.MediaType, producer: 1);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains(reason, await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("?partition=2", """{"payload":"x"}""", "has no partition 2")]
    [InlineData("", """{"paylod":"x"}""", "unknown field")]
    [InlineData("", """[{"payload":"x"},{"payload":"x","partition":0}]""", "it is a query parameter")]
    public async Task A_rejected_publish_creates_no_topic(string query, string body, string reason)
    {
        string topic = Guid.NewGuid().ToString("N");
        using var content = new StringContent(body, null, "application/json");

        using HttpResponseMessage response = await node.Http.PostAsync($"/v1/topics/{topic}/messages{query}", content);

        Assert.Contains(reason, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Null(node.Broker.FindTopic(topic));
    }

    private async Task<string> CreateAsync(int partitions)
    {
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= ClusterVersion.Kafka), "the node to accept binary keys");
        string topic = Guid.NewGuid().ToString("N");
        await _client.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = partitions });
        return topic;
    }

    private async Task<HttpResponseMessage> PostAsync(string path, ReadOnlyMemory<byte> body, string contentType, ulong producer)
    {
        using var request =
            new HttpRequestMessage(HttpMethod.Post, $"/v1/topics/{path}") { Content = new ReadOnlyMemoryContent(body) };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(contentType);
        request.Headers.Add(WiberHeaders.Producer, $"{producer}");
        request.Headers.Add(WiberHeaders.Sequence, "1");
        return await node.Http.SendAsync(request);
    }
}
