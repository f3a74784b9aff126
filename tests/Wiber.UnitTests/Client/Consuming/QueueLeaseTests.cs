using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Consuming;
using Wiber.Client.Consuming.Queues;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Api;

namespace Wiber.UnitTests.Client.Consuming;

/// <summary>When a queue worker leases and starts jobs, with nodes that respond late or do not know queues.</summary>
public sealed class QueueLeaseTests
{
    private const string Assignment =
        """{"group":"q","member":"m","joinedAt":1,"generation":1,"sessionTimeoutMs":1000,"partitions":[],"queue":true}""";

    private const string Description = """
        {"group":"q","state":"stable","generation":1,"lag":1,"members":[],"partitions":[],
         "jobs":{"waiting":1,"running":0,"retrying":0,"dead":0}}
        """;

    private static readonly GroupConsumerOptions Options = new()
    {
        Topics = ["t"],
        Queue = true,
        SessionTimeout = LongTimeouts.Session,
    };

    private readonly SkippingClock _clock = new();

    [Theory]
    [InlineData(100, 5_000, 0)]
    [InlineData(10, 5_000, 20)]
    [InlineData(0, 3, 3)]
    [InlineData(0, 5_000, PrefetchLimit.JobsMax)]
    public void The_prefetch_follows_the_duration_and_number_of_finished_jobs(int durationMs, int finished, int expected)
    {
        var prefetch = new PrefetchLimit(slots: 4);
        for (int job = 0; job < finished; job++)
        {
            prefetch.Record(TimeSpan.FromMilliseconds(durationMs));
        }

        Assert.Equal(expected, prefetch.Count);
    }

    [Fact]
    public void A_distant_worker_prefetches_for_several_round_trips_and_the_next_download()
    {
        var prefetch = new PrefetchLimit(slots: 1);
        prefetch.RecordRoundTrip(TimeSpan.FromMilliseconds(50));
        prefetch.RecordRoundTrip(TimeSpan.FromSeconds(2));
        prefetch.RecordDownload(TimeSpan.FromMilliseconds(500));
        for (int job = 0; job < 100; job++)
        {
            prefetch.Record(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal((120, TimeSpan.FromSeconds(3)), (prefetch.Count, prefetch.WaitMax));
    }

    [Fact]
    public async Task A_job_that_arrives_after_the_session_could_have_expired_starts_once_a_heartbeat_confirms_it()
    {
        var arrived = new TaskCompletionSource();
        var confirmed = new TaskCompletionSource();
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, body) =>
        {
            if (!context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                await (HttpMethods.IsPut(context.Request.Method) ? Task.CompletedTask : confirmed.Task);
                await Task.Delay(20);
                await FakeApiNode.JsonAsync(context, Assignment);
                return;
            }

            LeaseRequest request = JsonSerializer.Deserialize(body, WiberJsonContext.Default.LeaseRequest)!;
            bool isFirst = request is { After: 0, Max: > 0 };
            _clock.Skip(isFirst ? Options.SessionTimeout : TimeSpan.Zero);
            await Task.Delay(20);
            await RespondAsync(context, isFirst ? 7 : request.After, hasJob: isFirst);
            arrived.TrySetResult();
        });
        using var client = new WiberClient([node.Uri], _clock.Options);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, "q", Options);
        ValueTask<Message> first = worker.ReceiveAsync().FirstAsync();

        await arrived.Task.WaitAsync(TimeSpan.FromSeconds(60));
        await Task.Delay(300);
        bool hasStartedEarly = first.IsCompleted;
        confirmed.SetResult();

        Assert.False(hasStartedEarly);
        Assert.Equal(5, (await first.AsTask().WaitAsync(TimeSpan.FromSeconds(60))).Offset);
    }

    [Fact]
    public async Task Large_jobs_are_leased_one_by_one_on_a_slow_link_and_a_check_for_the_end_repeats_none()
    {
        var checking = new TaskCompletionSource();
        var leases = new ConcurrentQueue<LeaseRequest>();
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, body) =>
        {
            if (!context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                await Task.Delay(20);
                await FakeApiNode.JsonAsync(context, HttpMethods.IsGet(context.Request.Method) ? Description : Assignment);
                return;
            }

            LeaseRequest request = JsonSerializer.Deserialize(body, WiberJsonContext.Default.LeaseRequest)!;
            leases.Enqueue(request);
            await checking.Task;
            _clock.Skip(TimeSpan.FromMilliseconds(request.After == 0 ? 1_100 : 0));
            await Task.Delay(20);
            await RespondAsync(context, 7, hasJob: request.After == 0, payloadBytes: 100_000);
        });
        using var client = new WiberClient([node.Uri], _clock.Options);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(
            client, "q", Options with { Parallel = 8 });
        _ = worker.HandleAsync((_, stop) => Task.Delay(Timeout.Infinite, stop));
        await ScriptedGroupNode.WaitAsync(() => !leases.IsEmpty, "the first lease");

        Task check = worker.IsQueueDrainedAsync();
        checking.SetResult();
        await check;
        await ScriptedGroupNode.WaitAsync(() => leases.Count > 1, "the second lease");

        Assert.Equal([(0, 1), (7, 1)], leases.Take(2).Select(each => (each.After, each.Max)));
    }

    [Fact]
    public async Task A_worker_that_loses_the_cluster_cancels_only_its_job_with_a_key_and_releases_it()
    {
        const string Lease = """
            {"lease":7,"topic":"t","topicNumber":0,"attempts":[1,1],"failed":[],"refused":[],"messages":[
             {"topic":"t","partition":0,"offset":5,"key":"k","payload":"x"},{"topic":"t","partition":0,"offset":6,"payload":"y"}]}
            """;
        var stops = new ConcurrentDictionary<long, CancellationToken>();
        var canceled = new TaskCompletionSource();
        var reported = new TaskCompletionSource<LeaseRequest>();
        long nextLease = 7;
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, body) =>
        {
            await Task.Delay(20);
            if (stops.Count == 2 && !canceled.Task.IsCompleted)
            {
                _clock.Skip(Options.SessionTimeout);
                await FakeApiNode.ProblemAsync(context, 503, "no_leader");
            }
            else if (!context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                await FakeApiNode.JsonAsync(context, Assignment);
            }
            else
            {
                LeaseRequest request = JsonSerializer.Deserialize(body, WiberJsonContext.Default.LeaseRequest)!;
                if (stops.Count == 2 && request is not { Released: null, Failed: null })
                {
                    reported.TrySetResult(request);
                }

                // On a busy machine, a lease can expire before its jobs start.
                bool isLeased = stops.IsEmpty && (request.After == 0 || request.Released is not null);
                await (isLeased
                    ? FakeApiNode.JsonAsync(context, Lease.Replace(":7,", $":{nextLease++},", StringComparison.Ordinal))
                    : RespondAsync(context, request.After, hasJob: false));
            }
        });
        using var client = new WiberClient([node.Uri], _clock.Options);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(
            client, "q", Options with { Parallel = 2 });
        _ = worker.HandleAsync((message, stop) =>
        {
            stops[message.Offset] = stop;
            stop.Register(() => canceled.TrySetResult());
            return Task.Delay(Timeout.Infinite, stop);
        });

        LeaseRequest result = await reported.Task.WaitAsync(TimeSpan.FromSeconds(60));

        Assert.Equal((true, false), (stops[5].IsCancellationRequested, stops[6].IsCancellationRequested));
        Assert.Equal(5, Assert.Single(result.Released!).Offset);
    }

    [Fact]
    public async Task A_queue_is_not_drained_while_the_node_reads_jobs_for_another_request()
    {
        var firstLease = new TaskCompletionSource();
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, _) =>
        {
            bool waits = context.Request.Query["waitMs"] != "0";
            if (!context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                await Task.Delay(20);
                await FakeApiNode.JsonAsync(context, HttpMethods.IsGet(context.Request.Method) ? Description : Assignment);
            }
            else if (waits && firstLease.TrySetResult())
            {
                await Task.Delay(Timeout.Infinite, context.RequestAborted);
            }
            else
            {
                await RespondAsync(context, waits ? 7 : 0, hasJob: waits);
            }
        });
        using var client = new WiberClient([node.Uri], _clock.Options);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, "q", Options);
        ValueTask<Message> receiving = worker.ReceiveAsync().FirstAsync();
        await firstLease.Task.WaitAsync(TimeSpan.FromSeconds(60));

        Assert.False(await worker.IsQueueDrainedAsync());
        Assert.Equal(5, (await receiving).Offset);
    }

    [Fact]
    public async Task The_poll_after_a_job_is_short()
    {
        var nextWait = new TaskCompletionSource<string?>();
        int polls = 0;
        await using FakeApiNode node = await FakeApiNode.StartAsync(async (context, _) =>
        {
            await Task.Delay(20);
            if (!context.Request.Path.Value!.EndsWith("/leases", StringComparison.Ordinal))
            {
                await FakeApiNode.JsonAsync(context, Assignment.Replace("1000", "60000", StringComparison.Ordinal));
                return;
            }

            string? wait = context.Request.Query["waitMs"];
            int poll = wait == "0" ? 0 : Interlocked.Increment(ref polls);
            if (poll == 2)
            {
                nextWait.SetResult(wait);
            }

            await RespondAsync(context, poll == 1 ? 7 : 0, hasJob: poll == 1);
        });
        using var client = new WiberClient([node.Uri], _clock.Options);
        await using GroupConsumer worker = await GroupConsumer.JoinAsync(client, "q", Options);

        _ = worker.HandleAsync((_, _) => Task.CompletedTask);

        Assert.Equal("750", await nextWait.Task.WaitAsync(TimeSpan.FromSeconds(60)));
    }

    [Fact]
    public async Task A_client_of_Apache_Kafka_rejects_queue_mode()
    {
        await using FakeApiNode bridge = await FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(context, Assignment));
        using var client = new WiberClient([bridge.Uri], LongTimeouts.Client with { Kafka = "broker:9092" });

        var error = await Assert.ThrowsAsync<WiberApiException>(() => GroupConsumer.JoinAsync(client, "q", Options));

        Assert.Equal(WiberErrorCodes.NeedsWiber, error.Code);
    }

    private static Task RespondAsync(HttpContext context, long lease, bool hasJob, int payloadBytes = 1)
    {
        string jobs = hasJob
            ? $$"""
                "messages":[{"topic":"t","partition":0,"offset":5,"payload":"{{new string('x', payloadBytes)}}"}],
                "attempts":[1],"topic":"t","topicNumber":0
                """
            : """ "messages":[],"attempts":[] """;
        return FakeApiNode.JsonAsync(context, $$"""{"lease":{{lease}},{{jobs}},"failed":[],"refused":[]}""");
    }
}
