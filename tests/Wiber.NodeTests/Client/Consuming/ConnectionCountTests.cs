using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Reading;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;

namespace Wiber.NodeTests.Client.Consuming;

/// <summary>A client's connections do not grow with its partitions or waiting requests. A proxy before a real node counts them.</summary>
public sealed class ConnectionCountTests(SingleNode node) : IClassFixture<SingleNode>, IDisposable
{
    private const int Reads = 100;

    private readonly WiberClient _direct = new([node.Http.BaseAddress!], LongTimeouts.Client);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));
    private readonly ConcurrentDictionary<string, bool> _connections = new();
    private volatile int _sharedReads;

    public void Dispose()
    {
        _deadline.Dispose();
        _direct.Dispose();
    }

    [Fact]
    public async Task A_consumer_of_many_partitions_needs_few_connections()
    {
        await using FakeApiNode proxy = await StartProxyAsync(_ => null);

        await ConsumeAsync(proxy, "wide", () => _sharedReads >= Reads - FetchPool.LongPollsMax);

        AssertFewConnections();
    }

    [Fact]
    public async Task Many_requests_that_wait_for_replies_need_few_connections()
    {
        await using FakeApiNode proxy = await StartProxyAsync(_ => null);
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);
        await _direct.CreateTopicAsync(new NewTopic { Topic = "calls" });
        List<(Message Request, Task<Message> Reply)> calls = [];
        for (int i = 0; i < Reads; i++)
        {
            // One at a time, because the proxy has no publish connection.
            Task<Message> reply = client.RequestAsync("calls", $"{i}", new RequestOptions { Timeout = TimeSpan.FromMinutes(2) });
            calls.Add(((await _direct.FetchAsync("calls", FetchStart.At(i), wait: TimeSpan.FromMinutes(1))).Messages[0], reply));
        }

        await ScriptedGroupNode.WaitAsync(() => _sharedReads >= Reads - FetchPool.LongPollsMax, "the shared poll");
        await Task.WhenAll(calls.Select(call => _direct.ReplyAsync(call.Request, call.Request.GetText())));

        Message[] replies = await Task.WhenAll(calls.Select(call => call.Reply));
        Assert.Equal(calls.Select(call => call.Request.GetText()), replies.Select(reply => reply.GetText()));
        AssertFewConnections();
    }

    [Theory]
    [InlineData("filtered")]
    [InlineData("ordered")]
    [InlineData("fetch")]
    [InlineData("fetch-new-topic")]
    [InlineData("batches")]
    public async Task Many_waiting_reads_of_any_kind_need_few_connections(string topic)
    {
        await using FakeApiNode proxy = await StartProxyAsync(_ => null);
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);
        var wait = TimeSpan.FromMinutes(1);
        var filter = new MessageFilter { Key = "wanted" };
        var order = new TimestampOrder { Window = TimeSpan.FromMilliseconds(100) };
        async Task<long> ReadAsync() => topic switch
        {
            "filtered" => (await client.ReceiveAsync(topic, FetchStart.Earliest, filter: filter).FirstAsync(_deadline.Token)).Offset,
            "ordered" => (await client.ReceiveOrderedAsync(topic, FetchStart.Earliest, order).ElementAtAsync(1, _deadline.Token)).Offset,
            "batches" => (await client.FetchBatchesAsync(topic, 0, 1, wait: wait)).NextOffset - 1,
            _ => Assert.Single((await client.FetchAsync(topic, FetchStart.Latest, wait: wait, filter: filter)).Messages).Offset,
        };
        if (topic != "fetch-new-topic")
        {
            await _direct.CreateTopicAsync(new NewTopic { Topic = topic });
        }

        // These take the long polls of the pool.
        Task[] others = [.. Enumerable.Range(0, FetchPool.LongPollsMax).Select(_ => client.FetchAsync(topic, FetchStart.At(2), wait: wait))];
        Task<long>[] reads = [.. Enumerable.Range(0, Reads).Select(_ => ReadAsync())];
        await ScriptedGroupNode.WaitAsync(() => _sharedReads >= Reads, "the shared poll");

        await _direct.PublishAsync(topic, "other");
        await _direct.PublishAsync(topic, OutgoingMessage.Text("x") with { Key = filter.Key });

        Assert.All(await Task.WhenAll(reads), offset => Assert.Equal(1, offset));
        AssertFewConnections();
        await _direct.PublishAsync(topic, "last");
        await Task.WhenAll(others);
    }

    [Fact]
    public async Task Through_a_proxy_without_the_shared_poll_each_partition_has_its_own_long_poll()
    {
        await using FakeApiNode proxy = await StartProxyAsync(context => context.Request.Path == WaitRequest.Path
            ? FakeApiNode.ProblemAsync(context, 404, "unknown_path")
            : null);

        await ConsumeAsync(
            proxy,
            "unshared",
            () => proxy.Requests.Where(each => each.Target.Contains("waitMs=2000&partition", StringComparison.Ordinal))
                .DistinctBy(each => each.Target).Count() >= Reads);

        Assert.True(_sharedReads > 0);
    }

    [Fact]
    public async Task Many_jobs_that_are_awaited_one_by_one_need_few_connections()
    {
        await _direct.CreateQueueAsync("awaited");
        IReadOnlyList<JobHandle> jobs =
            await _direct.StartJobsAsync("awaited", [.. Enumerable.Repeat<OutgoingMessage>("x", Reads)]);
        await using FakeApiNode proxy = await StartProxyAsync(_ => null);
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);

        Task[] waits = [.. jobs.Select(job => client.WaitForJobsAsync("awaited", [job.ToRange()], null, _deadline.Token))];
        await _direct.CancelJobsAsync("awaited", jobs.Select(job => job.ToRange()));
        await Task.WhenAll(waits);

        Assert.InRange(_connections.Count, 1, 2 * WiberClient.JobRequestsMax);
    }

    /// <summary>The margin is for heartbeats, commits and publishes.</summary>
    private void AssertFewConnections() =>
        Assert.InRange(_connections.Count, 1, FetchPool.LongPollsMax + FetchPool.FetchesMax + SharedPoll.PollsMax + 16);

    private async Task ConsumeAsync(FakeApiNode proxy, string topic, Func<bool> isWaiting)
    {
        await _direct.CreateTopicAsync(new NewTopic { Topic = topic, Partitions = Reads });
        using var client = new WiberClient([proxy.Uri], LongTimeouts.Client);
        await using GroupConsumer consumer = await GroupConsumer.JoinAsync(
            client, topic, new() { Topics = [topic], SessionTimeout = LongTimeouts.Session });
        await ScriptedGroupNode.WaitAsync(isWaiting, "all partitions to wait");

        await Task.WhenAll(Enumerable.Range(0, Reads).Select(partition => _direct.PublishAsync(topic, "x", partition: partition)));

        List<Message> messages = await consumer.ReceiveAsync(_deadline.Token).Take(Reads).ToListAsync();
        Assert.Equal(Enumerable.Range(0, Reads), messages.Select(message => message.Partition).Order());

        // Closing cancels the fetches in flight, and other requests then open new connections.
        proxy.Answer = (context, body) => FakeApiNode.ForwardAsync(context, body, node.Http);
    }

    private Task<FakeApiNode> StartProxyAsync(Func<HttpContext, Task?> respond) => FakeApiNode.StartAsync((context, body) =>
    {
        _connections[context.Connection.Id] = true;
        if (context.Request.Path == WaitRequest.Path)
        {
            _sharedReads = Math.Max(_sharedReads, JsonSerializer.Deserialize(body, WaitJsonContext.Default.WaitRequest)!.Reads!.Length);
        }

        return respond(context) ?? FakeApiNode.ForwardAsync(context, body, node.Http);
    });
}
