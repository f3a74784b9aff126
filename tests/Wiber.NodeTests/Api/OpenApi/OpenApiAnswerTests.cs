using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Wiber.Client.Messages;
using Wiber.Node.Broker;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.OpenApi;

/// <summary>
/// What a node really answers, against the schemas of the OpenAPI document: every property of an answer is in its schema, with
/// that type, and what the schema requires is there.
/// </summary>
public sealed class OpenApiAnswerTests(SingleNode node) : IClassFixture<SingleNode>
{
    private const string Json = "application/json";

    [Fact]
    public async Task Publishing_and_reading_answer_as_the_document_says()
    {
        const string Route = "/v1/topics/{topic}/messages";
        await CheckAsync("POST " + Route, "/v1/topics/one/messages", 200, """{"payload":"a","id":"a","headers":{"h":"1"}}""");
        await CheckAsync(
            "POST " + Route, "/v1/topics/one/messages", 200, """[{"payload":{"b":1},"timestamp":"2026-01-31T12:00:00Z"}]""");
        await CheckAsync(
            "POST " + Route,
            "/v1/topics/one/messages?acks=leader",
            202,
            """{"payload":"AAH/","encoding":"base64","contentType":"x/y"}""");
        await CheckAsync("GET " + Route, "/v1/topics/one/messages?offset=2&waitMs=10000", 200);
        await CheckAsync("GET " + Route, "/v1/topics/one/messages", 200);
        await CheckAsync("GET " + Route, "/v1/topics/one/messages?last=1", 200);
        await CheckAsync("GET " + Route, "/v1/topics/none/messages", 404);
        await CheckAsync("GET " + Route, "/v1/topics/one/messages?order=timestamp&windowMs=60000", 200);
    }

    [Theory]
    [InlineData("quorum", 200)]
    [InlineData("leader", 202)]
    public async Task The_summary_of_an_encoded_publish_matches_the_document(string acks, int status)
    {
        var batch = new MessageBatchWriter(BatchFrame.HeaderBytes);
        batch.Begin("encoded");
        Assert.True(batch.TryAdd(new MessageContent { Payload = "a" }, out _));
        using var content = new ReadOnlyMemoryContent(batch.Frame());
        content.Headers.ContentType = new MediaTypeHeaderValue(BatchFrame.MediaType);
        await CheckAsync(
            "POST /v1/topics/{topic}/messages", $"/v1/topics/encoded/messages?acks={acks}", status, content: content);
    }

    [Fact]
    public async Task Messages_that_are_no_text_answer_as_the_document_says()
    {
        const string Route = "/v1/topics/{topic}/messages";
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= ClusterVersion.Kafka), "the node to take them");
        await CheckAsync("POST " + Route, "/v1/topics/bytes/messages", 200, """
            {"payload":"","payloadIsNull":true,"keyBase64":"+/8=","headerList":[{"name":"a","value":null},{"name":"a","valueBase64":"AAH/"}]}
            """);
        await CheckAsync("POST " + Route, "/v1/topics/bytes/messages", 200, """{"payload":"other","keyBase64":"AA=="}""");
        foreach (string key in (string[])["%2B%2F8%3D", "+/8=", "-_8="])
        {
            JsonElement answer = await CheckAsync("GET " + Route, $"/v1/topics/bytes/messages?keyBase64={key}", 200);
            Assert.Equal("+/8=", Assert.Single(answer.GetProperty("messages").EnumerateArray()).GetProperty("keyBase64").GetString());
        }

        await CheckAsync("GET " + Route, "/v1/topics/bytes/messages?keyBase64=x", 400);
        await CheckAsync("GET " + Route, "/v1/topics/bytes/messages?keyBase64=AA&key=a", 400);
    }

    [Fact]
    public async Task Ordering_answers_as_the_document_says()
    {
        await CheckAsync(
            "POST /v1/topics/{topic}/messages", "/v1/topics/ordered/messages", 200, """{"payload":"a"}""");
        using var ended = new CancellationTokenSource();
        Task<HttpResponseMessage> waiting = node.Http.GetAsync(
            "/v1/topics/ordered/messages?order=timestamp&windowMs=60000&waitMs=60000", ended.Token);
        await TestCluster.WaitUntilAsync(
            async () => (await node.Http.GetStringAsync("/v1/ordering")).Contains("\"held\":1", StringComparison.Ordinal),
            "the message to be held");
        await CheckAsync("GET /v1/ordering", "/v1/ordering", 200);
        await CheckAsync("POST /v1/ordering/force", "/v1/ordering/force?topic=ordered", 200, "");
        using HttpResponseMessage answer = await waiting;
        Assert.True(answer.IsSuccessStatusCode);
    }

    [Fact]
    public async Task Batches_answer_as_the_document_says()
    {
        byte[] batch = EncodeBatch();
        await CheckBatchesAsync("/v1/batches", 200, batch);
        await CheckBatchesAsync("/v1/batches", 200, batch);
        await CheckBatchesAsync("/v1/batches?acks=none", 202, batch);
    }

    [Fact]
    public async Task Fetched_batches_come_with_the_type_and_the_headers_that_the_document_says()
    {
        const string Route = "GET /v1/topics/{topic}/batches";
        await CheckAsync("POST /v1/topics/{topic}/messages", "/v1/topics/fetched/messages", 200, """{"payload":"a"}""");
        using HttpResponseMessage answer = await node.Http.GetAsync("/v1/topics/fetched/batches");

        JsonElement told = node.Document.Operations[Route].GetProperty("responses").GetProperty("200");
        Assert.True(told.GetProperty("content").TryGetProperty(answer.Content.Headers.ContentType!.MediaType!, out _));
        Assert.Equal(
            told.GetProperty("headers").EnumerateObject().Select(header => header.Name).Order(),
            answer.Headers.Select(header => header.Key).Where(name => name.StartsWith("Wiber-", StringComparison.Ordinal)).Order());
        Assert.Single(FetchedBatch.ReadAll(await answer.Content.ReadAsByteArrayAsync()));
        await CheckAsync(Route, "/v1/topics/fetched/batches?offset=x", 400);
        await CheckAsync(Route, "/v1/topics/fetched/batches?partition=1", 404);
    }

    [Fact]
    public async Task Topics_answer_as_the_document_says()
    {
        await CheckAsync("POST /v1/topics", "/v1/topics", 201, """{"topic":"two","partitions":2}""");
        await CheckAsync("POST /v1/topics", "/v1/topics", 200, """{"topic":"two","partitions":2}""");
        await CheckAsync("POST /v1/topics", "/v1/topics", 409, """{"topic":"two","partitions":3}""");
        await CheckAsync("PATCH /v1/topics/{topic}", "/v1/topics/two", 200, """{"retentionMs":1000}""");
        await CheckAsync("GET /v1/topics/{topic}", "/v1/topics/two", 200);
        await CheckAsync("GET /v1/topics/{topic}/messages", "/v1/topics/two/messages", 200);
        await CheckAsync("GET /v1/topics", "/v1/topics", 200);
        await CheckAsync("DELETE /v1/topics/{topic}/messages", "/v1/topics/none/messages", 404);
    }

    [Fact]
    public async Task A_topic_is_emptied_and_keeps_its_offsets()
    {
        const string Route = "GET /v1/topics/{topic}";
        await CheckAsync(
            "POST /v1/topics/{topic}/messages", "/v1/topics/full/messages", 200, """[{"payload":"a"},{"payload":"b"}]""");
        Assert.InRange((await CheckAsync(Route, "/v1/topics/full", 200)).GetProperty("bytes").GetInt64(), 2, 1_000);

        using HttpResponseMessage answer = await node.Http.DeleteAsync("/v1/topics/full/messages");
        Assert.Equal(HttpStatusCode.NoContent, answer.StatusCode);

        JsonElement topic = await CheckAsync(Route, "/v1/topics/full", 200);
        Assert.Equal((0, 0), (topic.GetProperty("messageCount").GetInt64(), topic.GetProperty("bytes").GetInt64()));
        Assert.Equal(2, topic.GetProperty("partitions")[0].GetProperty("endOffset").GetInt64());
    }

    [Fact]
    public async Task Groups_answer_as_the_document_says()
    {
        await CheckAsync("POST /v1/topics", "/v1/topics", 201, """{"topic":"shared","partitions":2}""");
        JsonElement joined = await CheckAsync(
            "PUT /v1/groups/{group}/members/{member}",
            "/v1/groups/crew/members/m",
            200,
            """{"topics":["shared"],"sessionTimeoutMs":60000,"client":"here"}""");
        string beat = $$"""{"joinedAt":{{joined.GetProperty("joinedAt")}},"generation":{{joined.GetProperty("generation")}}}""";
        await CheckAsync("POST /v1/groups/{group}/members/{member}/heartbeat", "/v1/groups/crew/members/m/heartbeat", 200, beat);
        await CheckAsync(
            "POST /v1/groups/{group}/commits",
            "/v1/groups/crew/commits",
            200,
            $$"""
            {"member":"m","joinedAt":{{joined.GetProperty("joinedAt")}},"offsets":[{"topic":"shared","partition":1,"offset":7}]}
            """);
        await CheckAsync("GET /v1/groups/{group}", "/v1/groups/crew", 200);
        await CheckAsync("GET /v1/groups", "/v1/groups", 200);
        await CheckAsync("GET /v1/groups", "/v1/groups?limit=0", 400);
        await CheckAsync("DELETE /v1/groups/{group}", "/v1/groups/crew", 409);
        await CheckAsync("DELETE /v1/groups/{group}", "/v1/groups/none", 404);
        (await node.Http.DeleteAsync("/v1/groups/crew/members/m")).EnsureSuccessStatusCode();
        await CheckAsync(
            "POST /v1/groups/{group}/commits",
            "/v1/groups/crew/commits",
            200,
            """{"offsets":[{"topic":"shared","partition":0,"offset":0,"metadata":"x"}]}""");
        await CheckAsync("POST /v1/groups/{group}/reset", "/v1/groups/crew/reset", 200, """{"topic":"shared","to":"latest"}""");
    }

    [Fact]
    public async Task Queues_respond_as_documented()
    {
        const string Leases = "POST /v1/groups/{group}/members/{member}/leases";
        await Wiber.Testing.TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= Node.Broker.ClusterVersion.Archive), "cluster version 3");
        await CheckAsync("POST /v1/topics/{topic}/messages", "/v1/topics/chores/messages", 200, """{"payload":"sweep"}""");
        await CheckAsync("PUT /v1/groups/{group}/members/{member}", "/v1/groups/work/members/w", 404, """{"topics":["chores"],"queue":true}""");
        await CheckAsync("PUT /v1/queues/{group}", "/v1/queues/work?from=earliest", 201, """{"topic":"chores"}""");
        JsonElement joined = await CheckAsync(
            "PUT /v1/groups/{group}/members/{member}", "/v1/groups/work/members/w", 200,
            """{"topics":["chores"],"queue":true}""");
        string session = $"\"joinedAt\":{joined.GetProperty("joinedAt")}";
        JsonElement leased =
            await CheckAsync(Leases, "/v1/groups/work/members/w/leases", 200, $$"""{"after":0,{{session}},"max":1}""");
        await CheckAsync("POST /v1/groups/{group}/pause", "/v1/groups/work/pause", 200);
        await CheckAsync(
            Leases,
            "/v1/groups/work/members/w/leases",
            200,
            $$"""
            {"after":{{leased.GetProperty("lease")}},{{session}},"attempts":1,
             "failed":[{"topic":"chores","partition":0,"offset":0,"reason":"x"}],
             "acknowledged":[{"topic":"chores","partition":0,"offset":9}]}
            """);
        await CheckAsync("GET /v1/groups/{group}/jobs", "/v1/groups/work/jobs?state=dead", 200);
        await CheckAsync("POST /v1/groups/{group}/limit", "/v1/groups/work/limit", 200, """{"maxRunning":2}""");
        foreach (string action in (string[])["status", "retry", "cancel"])
        {
            await CheckAsync(
                $"POST /v1/groups/{{group}}/jobs/{action}", $"/v1/groups/work/jobs/{action}", 200,
                """{"jobs":[{"topic":"chores","partition":0,"offset":0}]}""");
        }

        await CheckAsync("POST /v1/groups/{group}/resume", "/v1/groups/work/resume", 200);
        await CheckAsync("POST /v1/groups/{group}/pause", "/v1/groups/none/pause", 404);
        await CheckAsync(Leases, "/v1/groups/work/members/x/leases", 404, $$"""{"after":0,{{session}},"max":1}""");
    }

    [Fact]
    public async Task The_cluster_answers_as_the_document_says()
    {
        await CheckAsync("GET /v1/status", "/v1/status", 200);
        await CheckAsync("GET /v1/clients", "/v1/clients", 200);
        await CheckAsync("POST /v1/time/sync", "/v1/time/sync", 200);
        await CheckAsync("POST /v1/time/rewind", "/v1/time/rewind", 200);
        await CheckAsync("GET /v1/time", "/v1/time", 200);
        await CheckAsync("GET /v1/time/stats", "/v1/time/stats", 200);
        await CheckAsync("GET /v1/nodes", "/v1/nodes", 200);
        await CheckAsync("POST /v1/nodes", "/v1/nodes", 400, """{"id":"n2","host":"127.0.0.1","port":0}""");
        await CheckAsync("DELETE /v1/nodes/{id}", "/v1/nodes/n9", 404);
        await CheckAsync("POST /v1/leader", "/v1/leader", 200, """{"node":"n1"}""");
        await CheckAsync("POST /v1/leader", "/v1/leader", 400, """{"to":"n1"}""");
        await CheckAsync("POST /v1/leader", "/v1/leader", 404, """{"node":"n9"}""");
        await CheckAsync("POST /v1/leader", "/v1/leader", 409, "{}");
        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(node.Broker.ClusterVersion >= ClusterVersion.Archive), "the node to have an archive");
        using HttpResponseMessage ignored = await node.Http.PostAsync(new Uri("/v1/bootstrap?nodes=n1", UriKind.Relative), null);
        Assert.Equal(HttpStatusCode.NoContent, ignored.StatusCode);
        await CheckAsync("POST /v1/bootstrap", "/v1/bootstrap?nodes=n1,n2", 409);
        await CheckAsync("POST /v1/reclaim", "/v1/reclaim", 200);
        await CheckAsync("PUT /v1/isolation", "/v1/isolation", 200, "{}");
        await CheckAsync("PUT /v1/isolation", "/v1/isolation", 400, """{"peers":["n1"]}""");
        await CheckAsync("PUT /v1/isolation", "/v1/isolation", 400, """{"peer":["n2"]}""");
        await CheckAsync("PUT /v1/isolation", "/v1/isolation", 404, """{"peers":["n9"]}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"diskDelayMs":-1}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"diskDelayMs":3600001}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"linkDelayMs":-1}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"linkDelayMs":10001}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"linkBitsPerSecond":63999}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 400, """{"linkDelayMs":1,"rate":64000}""");
        await CheckAsync("PUT /v1/slowdown", "/v1/slowdown", 200, """{"linkDelayMs":10000,"linkBitsPerSecond":64000}""");
        await CheckAsync("PUT /v1/skew", "/v1/skew", 400, """{}""");
        await CheckAsync("PUT /v1/skew", "/v1/skew", 400, """{"clockSkewMs":-3600001}""");
        await CheckAsync("PUT /v1/skew", "/v1/skew", 400, """{"clockSkewMs":1,"drift":5}""");
        await CheckAsync("PUT /v1/skew", "/v1/skew", 200, """{"clockSkewMs":-5}""");
        await CheckAsync("GET /v1/status", "/v1/status", 200);
        await CheckAsync("GET /v1/isolation", "/v1/isolation", 200);
        await CheckAsync("DELETE /v1/isolation", "/v1/isolation", 200);
        await CheckAsync("GET /v1/peer-messages", "/v1/peer-messages", 200);
        await CheckAsync("GET /v1/peer-messages", "/v1/peer-messages?limit=0", 400);
        await CheckAsync("GET /v1/raft-events", "/v1/raft-events", 200);
        await CheckAsync("GET /v1/raft-events", "/v1/raft-events?after=-1", 400);
        await CheckAsync("POST /v1/reload", "/v1/reload", 200, "");
        await CheckAsync("GET /openapi.json", "/openapi.json", 200);
    }

    [Fact]
    public async Task Faults_answer_as_the_document_says()
    {
        await CheckAsync("POST /v1/topics/{topic}/messages", "/v1/topics/faulty/messages", 200, """{"payload":"a"}""");
        await CheckAsync("POST /v1/faults", "/v1/faults", 400, """{"kind":"LooseAck"}""");
        await CheckAsync("POST /v1/faults", "/v1/faults", 404, """{"kind":"LoseAck","topic":"falty"}""");
        JsonElement added = await CheckAsync("POST /v1/faults", "/v1/faults", 200, """{"kind":"Delay","topic":"faulty","at":1,"delayMs":1}""");
        await CheckAsync("POST /v1/topics/{topic}/messages", "/v1/topics/faulty/messages", 200, """{"payload":"b"}""");
        await CheckAsync("POST /v1/faults/{id}/release", $"/v1/faults/{added.GetProperty("rules")[0].GetProperty("id")}/release", 200, """{"error":"e"}""");
        Assert.Equal(1, (await CheckAsync("GET /v1/faults", "/v1/faults?events=true", 200)).GetProperty("events").GetArrayLength());
        await CheckAsync("GET /v1/status", "/v1/status", 200);
        await CheckAsync("DELETE /v1/faults", "/v1/faults", 200);
    }

    /// <summary>Asks, and holds the answer against the document; of a problem the operation must tell, too.</summary>
    private async Task<JsonElement> CheckAsync(
        string route, string address, int status, string? body = null, HttpContent? content = null)
    {
        using var request = new HttpRequestMessage(new HttpMethod(route.Split(' ')[0]), address)
        {
            Content = content ?? (body is null ? null : new StringContent(body, Encoding.UTF8, Json)),
        };
        using HttpResponseMessage answer = await node.Http.SendAsync(request);
        string text = await answer.Content.ReadAsStringAsync();
        Assert.True(status == (int)answer.StatusCode, $"{route} answered {(int)answer.StatusCode}: {text}");
        JsonElement json = JsonDocument.Parse(text).RootElement;
        Assert.Empty(new SchemaCheck(node.Document).FindProblems(json, node.Document.AnswerSchema(route, status)));
        if (!answer.IsSuccessStatusCode)
        {
            JsonElement told = node.Document.Operations[route].GetProperty("responses").GetProperty($"{status}");
            Assert.Contains(json.GetProperty("code").GetString(), told.GetProperty("description").GetString()!.Split(", "));
        }

        return json;
    }

    private async Task CheckBatchesAsync(string address, int status, byte[] batch)
    {
        using var content = new ByteArrayContent(batch);
        content.Headers.ContentType = new MediaTypeHeaderValue(BatchFrame.MediaType);
        await CheckAsync("POST /v1/batches", address, status, content: content);
    }

    private static byte[] EncodeBatch()
    {
        var writer = new MessageBatchWriter();
        writer.Begin("batched", producerId: 9, sequence: 1);
        Assert.True(writer.TryAdd(new MessageContent { Payload = "a" }, out _));
        Assert.True(writer.TryAdd(new MessageContent { Payload = "b" }, out _));
        var frames = new ArrayBufferWriter<byte>();
        BatchFrame.Write(frames, writer.Body.Span);
        return frames.WrittenSpan.ToArray();
    }
}
