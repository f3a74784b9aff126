using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Node.Raft;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Protocol.Api;
using Wiber.Testing;

namespace Wiber.NodeTests.Api.Jobs;

/// <summary>The lease route of a single node, used over plain HTTP. Each test has a queue and a topic of one name.</summary>
public sealed partial class LeaseTests(SingleNode node) : IClassFixture<SingleNode>, IAsyncLifetime
{
    private readonly WiberClient _client = new([node.Http.BaseAddress!]);

    public async ValueTask InitializeAsync() => await TestCluster.WaitUntilAsync(
        () => Task.FromResult(node.Broker.ClusterVersion >= Node.Broker.ClusterVersion.Archive), "cluster version 3");

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Workers_finish_every_job_once_and_in_key_order_while_partitions_are_added()
    {
        const int Count = 1_200;
        OutgoingMessage[] jobs =
            [.. Enumerable.Range(0, Count).Select(i => OutgoingMessage.Text($"{i}") with { Key = $"k{i % 40}" })];
        await _client.PublishAsync("shared", jobs[..600]);
        await _client.AlterTopicAsync("shared", new TopicSettings { Partitions = 3 });
        await _client.PublishAsync("shared", jobs[600..]);
        var done = new ConcurrentQueue<Message>();
        long deadline = Environment.TickCount64 + 120_000;

        await Task.WhenAll(Enumerable.Range(0, 4).Select(async number =>
        {
            Worker worker = await JoinAsync("shared", $"w{number}");
            JobRange[] finished = [];
            while ((done.Count < Count || finished.Length > 0) && Environment.TickCount64 < deadline)
            {
                LeaseResponse response =
                    await worker.SendAsync(worker.Request with { Max = 7, Acknowledged = finished }, waitMs: 50);
                Assert.Empty(response.Refused);
                response.Messages.ToList().ForEach(done.Enqueue);
                finished = [.. response.Messages.Select(RangeOf)];
            }
        }));

        Assert.Equal(jobs.Length, done.Count);
        Assert.All(
            done.GroupBy(message => message.Key, message => message.GetText()),
            key => Assert.Equal(jobs.Index().Where(job => job.Item.Key == key.Key).Select(job => $"{job.Index}"), key));
        Assert.Equal(0, (await _client.GetGroupAsync("shared")).Lag);
    }

    [Fact]
    public async Task A_request_scans_past_thousands_of_jobs_that_wait_for_their_key()
    {
        for (int i = 0; i < 6; i++)
        {
            await _client.PublishAsync(
                "blocked", [.. Enumerable.Range(0, 1_000).Select(_ => OutgoingMessage.Text("x") with { Key = "slow" })]);
        }

        await _client.PublishAsync("blocked", "other");
        Worker worker = await JoinAsync("blocked", "w");

        Assert.Equal(0, (await worker.LeaseOneAsync()).Offset);
        Assert.Equal("other", (await worker.LeaseOneAsync()).GetText());
    }

    [Fact]
    public async Task A_topic_with_a_backlog_does_not_starve_the_other_topic_of_a_single_worker()
    {
        const int Rounds = 30;
        const int LeaseSize = 256;
        await _client.PublishAsync("fair.a", "rare");
        for (int i = 0; i < Rounds; i++)
        {
            await _client.PublishAsync("fair.b", [.. Enumerable.Repeat(OutgoingMessage.Text("x"), LeaseSize)]);
        }

        await node.StoreOldQueueAsync("fair", "fair.a", "fair.b");
        GroupAssignment joined = await _client.JoinGroupAsync(
            "fair", "w", new GroupJoin { Topics = ["fair.a", "fair.b"], Queue = true, SessionTimeoutMs = 300_000 });
        var request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Max = LeaseSize };
        string? topic = null;
        for (int i = 0; i < Rounds && topic != "fair.a"; i++)
        {
            LeaseResponse response = await _client.LeaseAsync("fair", "w", request);
            (topic, request) = (response.Topic, request with { After = response.Lease });
        }

        Assert.Equal("fair.a", topic);
    }

    [Fact]
    public async Task A_waiting_worker_writes_nothing_and_gets_a_job_of_a_new_topic()
    {
        Worker worker = await JoinAsync("later", "w");
        Assert.Empty((await worker.SendAsync(worker.Request with { Max = 1 }, waitMs: 50)).Messages);
        Assert.True(node.Broker.Groups.WaitForQueueAsync(
            "later", new LogIndex((ulong)worker.Request.JoinedAt), CancellationToken.None) is { IsCompleted: false });

        Task<LeaseResponse> waiting = worker.SendAsync(worker.Request with { Max = 1 }, waitMs: 60_000);
        await _client.PublishAsync("later", "job");

        Assert.Equal("job", Assert.Single((await waiting).Messages).GetText());
    }

    [Fact]
    public async Task The_last_failure_stores_one_dead_letter_which_returns_only_to_its_queue()
    {
        await _client.PublishAsync("failing", "job");
        Worker worker = await JoinAsync("failing", "w", attempts: 2);
        await worker.LeaseOneAsync();
        JobFailure[] failure = [new() { Topic = "failing", Partition = 0, Offset = 0, Reason = "no price" }];

        LeaseResponse first = await worker.SendAsync(worker.Request with { Failed = failure });
        LeaseResponse retry = await worker.SendAsync(worker.Request with { Max = 1 }, waitMs: 60_000);
        LeaseRequest last = worker.Request with { Failed = failure };
        FailedJob dead = Assert.Single((await worker.SendAsync(last)).Failed);

        Assert.Equal((1, 20), (first.Failed[0].Attempt, first.Failed[0].PauseMs));
        Assert.Equal([2], retry.Attempts);
        Assert.Equal((2, null, "failing.dead"), (dead.Attempt, dead.PauseMs, dead.Dead?.Topic));
        Assert.Equal(dead, Assert.Single((await worker.SendAsync(last)).Failed));
        DeadLetter letter =
            DeadLetter.Find(Assert.Single((await _client.FetchAsync("failing.dead", FetchStart.Earliest)).Messages))!;
        Assert.Equal(("no price", 2), (letter.Reason, letter.Attempts));
        Assert.Equal(1, (await _client.GetGroupAsync("failing")).Jobs!.Dead);

        await _client.SendBackAsync(letter);
        Worker other = await JoinAsync("failing", "w", group: "bystander");
        Assert.Equal([0], (await other.SendAsync(other.Request with { Max = 10 })).Messages.Select(message => message.Offset));
        Assert.Equal(1, (await worker.LeaseOneAsync()).Offset);
        Assert.Equal(0, (await _client.GetGroupAsync("failing")).Jobs!.Dead);
        Assert.Empty((await _client.GetJobsAsync("failing", "dead")).Jobs);
    }

    [Fact]
    public async Task A_job_that_crashes_its_workers_is_dead_lettered_without_its_neighbor()
    {
        await _client.PublishAsync("poison", ["poison", "innocent"]);
        Worker worker = await JoinAsync("poison", "w", attempts: 1);
        await worker.SendAsync(worker.Request with { Max = 2 });
        worker = await JoinAsync("poison", "w", attempts: 1);
        Assert.Equal(2, (await worker.SendAsync(worker.Request with { Max = 2 })).Messages.Count);

        worker = await JoinAsync("poison", "w", attempts: 1);
        Message suspect = await worker.LeaseOneAsync();
        await worker.SendAsync(worker.Request with { Started = [RangeOf(suspect)] });
        worker = await JoinAsync("poison", "w", attempts: 1);
        LeaseResponse innocent = await worker.SendAsync(worker.Request with { Max = 2 });
        LeaseResponse rest =
            await worker.SendAsync(worker.Request with { Max = 2, Acknowledged = [RangeOf(innocent.Messages[0])] });

        Assert.Equal(("innocent", true), (Assert.Single(innocent.Messages).GetText(), innocent.Alone));
        Assert.Empty(rest.Messages);
        Assert.Equal("poison.dead", Assert.Single(rest.Failed).Dead?.Topic);
        Assert.Equal("poison", Assert.Single((await _client.FetchAsync("poison.dead", FetchStart.Earliest)).Messages).GetText());
    }

    [Fact]
    public async Task Deleted_messages_are_skipped_and_results_do_not_apply_to_a_recreated_topic()
    {
        await _client.PublishAsync("removed", ["a", "b", "c"]);
        await node.StoreOldQueueAsync("removed", "removed");
        Worker worker = await JoinAsync("removed", "w");
        LeaseResponse old = await worker.SendAsync(worker.Request with { Max = 1 });
        await _client.DeleteMessageAsync("removed", 0, 1);
        Assert.Equal("c", (await worker.LeaseOneAsync()).GetText());

        await _client.DeleteTopicAsync("removed");
        await _client.PublishAsync("removed", "new");
        Assert.Equal("new", (await worker.LeaseOneAsync()).GetText());
        await worker.SendAsync(
            worker.Request with { Acknowledged = [RangeOf(old.Messages[0]) with { TopicNumber = old.TopicNumber }] });

        Assert.Equal(1, (await _client.GetGroupAsync("removed")).Jobs!.Running);
    }

    [Theory]
    [InlineData("\"after\":0,\"max\":1001", "max must be between 0 and 1000")]
    [InlineData("\"after\":99999999", "has not issued a job lease")]
    [InlineData("\"after\":0,\"deadTopic\":\"invalid\"", "must differ")]
    [InlineData("\"after\":0,\"acknowledged\":[null]", "must not contain null")]
    [InlineData("\"after\":0,\"released\":[{\"topic\":\"invalid\",\"partition\":0,\"offset\":0,\"count\":0}]", "count must be")]
    public async Task An_invalid_request_is_rejected(string fields, string error)
    {
        Worker worker = await JoinAsync("invalid", "w");

        using var content = new StringContent($"{{\"joinedAt\":{worker.Request.JoinedAt},{fields}}}", Encoding.UTF8);
        using HttpResponseMessage response = await node.Http.PostAsync("/v1/groups/invalid/members/w/leases", content);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains(error, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static JobRange RangeOf(Message message) =>
        new() { Topic = message.Topic, Partition = message.Partition, Offset = message.Offset };

    private async Task<Worker> JoinAsync(string topic, string member, int? attempts = null, string? group = null)
    {
        await _client.EnsureQueueAsync(group ?? topic, topic);
        GroupAssignment joined = await _client.JoinGroupAsync(
            group ?? topic, member, new GroupJoin { Topics = [topic], Queue = true, SessionTimeoutMs = 300_000 });
        return new Worker(node.Http, $"/v1/groups/{joined.Group}/members/{member}/leases")
        {
            Request = new LeaseRequest { JoinedAt = joined.JoinedAt, After = 0, Attempts = attempts, PauseMs = 20 },
        };
    }

    private sealed class Worker(HttpClient http, string path)
    {
        /// <summary>An empty request with the last lease.</summary>
        public required LeaseRequest Request { get; set; }

        public async Task<Message> LeaseOneAsync() => Assert.Single((await SendAsync(Request with { Max = 1 })).Messages);

        public async Task<LeaseResponse> SendAsync(LeaseRequest request, int waitMs = 0)
        {
            using HttpResponseMessage response =
                await http.PostAsJsonAsync($"{path}?waitMs={waitMs}", request, WiberJsonContext.Default.LeaseRequest);
            Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());
            LeaseResponse leased = (await response.Content.ReadFromJsonAsync(WiberJsonContext.Default.LeaseResponse))!;
            Request = Request with { After = Math.Max(Request.After, leased.Lease) };
            return leased;
        }
    }
}
