using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A start is one request, and the node checks the queue with it: on the publish connection, and on the queue's route.</summary>
public sealed class JobStartTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly string _queue = $"q{Guid.NewGuid():N}";

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task A_start_is_one_request(int count)
    {
        await _client.CreateQueueAsync(_queue);
        await using FakeApiNode proxy = await FakeApiNode.StartAsync((context, body) => FakeApiNode.ForwardAsync(context, body, node.Http));
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);

        IReadOnlyList<JobHandle> jobs = await client.StartJobsAsync(_queue, [.. Enumerable.Repeat<OutgoingMessage>("x", count)]);

        Assert.Equal(count - 1, jobs[^1].Published.Offset);
        Assert.Equal(
            [$"/v1/queues/{_queue}/jobs"],
            proxy.Requests.Select(each => each.Target).Where(target => target.Contains(_queue, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Concurrent_starts_into_a_deleted_or_mistyped_queue_store_nothing()
    {
        await _client.CreateQueueAsync(_queue);
        int stored = await OpenConnectionAsync();
        await _client.DeleteGroupAsync(_queue);

        WiberApiException[] errors = await Task.WhenAll(Enumerable.Range(0, 20).Select(
            i => Assert.ThrowsAsync<WiberApiException>(() => _client.StartJobAsync(i % 2 == 0 ? _queue : $"{_queue}x", "late"))));

        Assert.All(errors, error => Assert.Equal((WiberErrorCodes.UnknownGroup, false), (error.Code, error.MayBeStored)));
        Assert.Equal(stored, (await _client.PublishAsync(_queue, "next")).Offset);
        await Assert.ThrowsAsync<WiberApiException>(() => _client.GetTopicAsync($"{_queue}x"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public async Task Jobs_reach_a_topic_that_has_another_name_than_its_queue(int count)
    {
        string topic = $"{_queue}-topic";
        await _client.PublishAsync(topic, "first");
        await _client.CreateQueueAsync(_queue, new QueuePolicy { Topic = topic }, runExisting: true);
        int stored = 1 + await OpenConnectionAsync();

        IReadOnlyList<JobHandle> jobs = await _client.StartJobsAsync(_queue, [.. Enumerable.Repeat<OutgoingMessage>("x", count)]);

        Assert.Equal((topic, stored + count - 1L), (jobs[^1].Published.Topic, jobs[^1].Published.Offset!.Value));
        await Assert.ThrowsAsync<WiberApiException>(() => _client.GetTopicAsync(_queue));
    }

    [Fact]
    public async Task A_job_with_the_id_of_a_delayed_message_is_its_duplicate()
    {
        await _client.CreateQueueAsync(_queue);
        await OpenConnectionAsync();
        await _client.PublishAsync(_queue, OutgoingMessage.Text("later") with { Id = "a", Delay = TimeSpan.FromDays(1) });

        JobHandle job = await _client.StartJobAsync(_queue, OutgoingMessage.Text("now") with { Id = "a", KeepFirst = true });

        Assert.Equal((true, "postponed"), (job.Published.Duplicate, (await job.GetAsync()).State));
    }

    [Fact]
    public async Task A_start_that_is_stored_after_the_deletion_of_its_queue_is_rejected()
    {
        await _client.CreateQueueAsync(_queue);
        using var handler = new SocketsHttpHandler { Expect100ContinueTimeout = TimeSpan.FromMinutes(1) };
        using var http = new HttpClient(handler) { BaseAddress = node.Http.BaseAddress, DefaultRequestHeaders = { ExpectContinue = true } };

        // The node asks for the body after it has checked the queue.
        using var body = new LateBody(() => _client.DeleteGroupAsync(_queue));
        using HttpResponseMessage response = await http.PostAsync($"/v1/queues/{_queue}/jobs", body);

        Assert.Contains("queue_deleted", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_retry_is_rejected_if_its_first_attempt_went_with_an_earlier_queue()
    {
        OutgoingMessage job = OutgoingMessage.Text("x") with { FirstTry = new PublishIdentity(7, 1) };
        await _client.CreateQueueAsync(_queue);
        await _client.StartJobAsync(_queue, job);
        await _client.DeleteGroupAsync(_queue);
        await _client.CreateQueueAsync(_queue, runExisting: false);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => _client.StartJobAsync(_queue, job));

        Assert.True(error.MayBeStored);
        Assert.Contains("deleted during the start", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_start_fails_if_its_id_belongs_to_a_message_that_the_queue_will_not_run()
    {
        OutgoingMessage job = OutgoingMessage.Text("x") with { Id = "old", KeepFirst = true };
        await _client.CreateQueueAsync(_queue);
        await _client.StartJobAsync(_queue, job);
        await _client.DeleteGroupAsync(_queue);
        await _client.CreateQueueAsync(_queue, runExisting: false);

        WiberApiException list = await Assert.ThrowsAsync<WiberApiException>(() => _client.StartJobsAsync(_queue, [job, "new"]));
        await OpenConnectionAsync();
        WiberApiException[] singles = await Task.WhenAll(Enumerable.Range(0, 20).Select(
            _ => Assert.ThrowsAsync<WiberApiException>(() => _client.StartJobAsync(_queue, job))));
        using var content = new StringContent("""{"id":"old","payload":"x"}""");
        using HttpResponseMessage plain = await node.Http.PostAsync($"/v1/queues/{_queue}/jobs?keepFirst=true", content);

        Assert.True(list is { MayBeStored: true, Results: [{ Duplicate: true }, { Duplicate: false, Offset: 1 }] });
        Assert.All([list, .. singles], error => Assert.Equal(WiberErrorCodes.IdConflict, error.Code));
        Assert.All([list, .. singles], error => Assert.Contains(
            "\"old\" belongs to an earlier message, which the queue will not run", error.Message, StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.Conflict, plain.StatusCode);
        Assert.Contains("\"notQueued\":true", await plain.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_result_makes_the_client_send_again()
    {
        string topic = $"{_queue}-topic";
        OutgoingMessage first = OutgoingMessage.Text("first") with { Id = "taken" };
        await _client.PublishAsync(topic, first);
        await _client.CreateQueueAsync(_queue, new QueuePolicy { Topic = topic }, runExisting: false);
        await _client.PublishAsync($"{_queue}-plain", first with { Delay = TimeSpan.FromDays(1) });
        await _client.PublishAsync(topic, first with { Id = "delayed", Delay = TimeSpan.FromDays(1) });
        var posts = new PostCounter();
        using var client = new WiberClient([node.Http.BaseAddress!], LongTimeouts.Client with { Handler = posts });
        await TestCluster.WaitUntilAsync(async () => await posts.CountAsync(() => client.StartJobAsync(_queue, "x")) == 0, "a publish connection");
        OutgoingMessage second = OutgoingMessage.Text("second") with { Id = "taken" };
        (string? Error, Func<Task> Call)[] cases =
        [
            (null, () => client.StartJobAsync(_queue, "to a topic of another name")),
            (null, () => client.StartJobAsync(_queue, first with { Id = "delayed" })),
            (null, () => client.PublishAsync($"{_queue}-plain", second with { KeepFirst = true })),
            (WiberErrorCodes.IdConflict, () => client.PublishAsync($"{_queue}-plain", second)),
            (WiberErrorCodes.IdConflict, () => client.StartJobAsync(_queue, first)),
            (WiberErrorCodes.UnknownGroup, () => client.StartJobAsync($"{_queue}x", "mistyped")),
            (WiberErrorCodes.UnknownPartition, () => client.PublishAsync($"{_queue}-plain", second, partition: 9)),
        ];

        foreach ((string? expected, Func<Task> call) in cases)
        {
            Exception? error = null;
            int count = await posts.CountAsync(async () => error = await Record.ExceptionAsync(call));
            Assert.Equal((expected, 0), (((WiberApiException?)error)?.Code, count));
        }

        Assert.Equal(1, await posts.CountAsync(() => client.StartJobsAsync(_queue, [.. Enumerable.Repeat<OutgoingMessage>("encoded", 100)])));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public async Task Encoded_jobs_are_resent_as_JSON_only_to_a_node_of_the_last_release(bool isCurrent, int requests)
    {
        await using FakeApiNode fake = await FakeApiNode.StartAsync((context, _) =>
        {
            context.Response.Headers[WiberHeaders.AllRules] = isCurrent ? "true" : null;
            return FakeApiNode.ProblemAsync(context, 400, WiberErrorCodes.InvalidMessage);
        });
        using var client = new WiberClient([fake.Uri], LongTimeouts.Client);

        await Assert.ThrowsAsync<WiberApiException>(() => client.StartJobsAsync(_queue, [.. Enumerable.Repeat<OutgoingMessage>("x", 100)]));

        Assert.Equal(requests, fake.Requests.Count(each => each.Target.EndsWith("/jobs", StringComparison.Ordinal)));
    }

    /// <summary>Concurrent starts open the publish connection. Returns their number.</summary>
    private async Task<int> OpenConnectionAsync()
    {
        const int Rounds = 5;
        const int Callers = 4;
        for (int i = 0; i < Rounds; i++)
        {
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => _client.StartJobAsync(_queue, "x")));
        }

        return Rounds * Callers;
    }

    private sealed class PostCounter() : DelegatingHandler(new SocketsHttpHandler())
    {
        private int _count;

        public async Task<int> CountAsync(Func<Task> call)
        {
            _count = 0;
            await call();
            return _count;
        }

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Interlocked.Add(ref _count, request.Method == HttpMethod.Post ? 1 : 0);
            return base.SendAsync(request, cancellationToken);
        }
    }

    private sealed class LateBody(Func<Task> before) : HttpContent
    {
        private static readonly byte[] Job = "{\"payload\":\"x\"}"u8.ToArray();

        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            await before();
            await stream.WriteAsync(Job);
        }

        protected override bool TryComputeLength(out long length)
        {
            length = Job.Length;
            return true;
        }
    }
}
