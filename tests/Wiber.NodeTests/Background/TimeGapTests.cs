using Wiber.Admin.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Problems;
using Wiber.Fixtures;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Node.Api.Admission;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.NodeTests.Api.OpenApi;
using Wiber.Testing;

namespace Wiber.NodeTests.Background;

/// <summary>A whole node with waiting messages, a Kafka group and a transactional id, after a gap of ten days.</summary>
[Sleeps]
public sealed class TimeGapTests : IAsyncLifetime
{
    private readonly SkippingClockSource _clock = new();
    private readonly SingleNode _node;

    public TimeGapTests() => _node = new SingleNode { ClockSource = _clock };

    private MessageBroker Broker => _node.Broker;

    private (long Messages, bool HasGroup, bool HasId) Kept =>
        (Count("jobs"), Broker.Groups.HasGroup("billing"), Broker.Transactions.Describe("tx") is not null);

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        using WiberClient client = Connect();
        await WaitAsync(() => Broker.Supports(ClusterFeature.ProducerExpiry));
        await client.CreateTopicAsync(new NewTopic { Topic = "jobs", RetentionMs = 7 * TimeSpan.MillisecondsPerDay });
        await client.CreateTopicAsync(new NewTopic { Topic = "brief", RetentionMs = 1 });
        await client.PublishAsync("jobs", [.. Enumerable.Repeat(OutgoingMessage.Text("job"), 5)]);
        await client.PublishAsync("orders", "order");
        await client.ResetGroupAsync("work", new GroupReset { Topic = "jobs", Offset = 2 });
        await client.ResetGroupAsync("finished", new GroupReset { Topic = "jobs", Offset = 5 });
        var orders = new TopicPartition(Broker.FindTopic("orders")!.Number, 0);
        await _node.Get<LogProposer>().ProposeAsync(new CommitClassicOffsets("billing", null, -1, [new(orders, 0)]), Caller.Cluster);
        await _node.Get<LogProposer>().ProposeAsync(new InitTransactions("tx", ProducerEpoch.None, 1_000), Caller.Cluster);
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Deletions_are_announced_and_wait_for_an_hour(bool restarts)
    {
        await PassGapAsync(restarts);
        using WiberClient client = Connect();
        ClusterCheck check = await ClusterCheckReader.ReadAsync(client, new ConsoleAdvice(), CancellationToken.None);
        Assert.Contains(check.Run(), each => each.Target == "work" && each.Message.Contains("3 unfinished jobs or messages expire", StringComparison.Ordinal));
        Assert.Contains("wiber_group_expiring{group=\"billing\"} 1", await _node.Http.GetStringAsync("/metrics"), StringComparison.Ordinal);
        Assert.InRange(((await client.PublishAsync("new", "now")).Timestamp!.Value - DateTimeOffset.UtcNow).TotalDays, 9.9, 10.1);

        await AssertKeptAfterAsync(TimeSpan.FromMinutes(50));

        _clock.Run(_node, TimeSpan.FromMinutes(11));
        await WaitAsync(() => Kept == (0, false, false) && _node.Get<GapRiskWatch>().Groups.Count == 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Correcting_the_clock_cancels_the_deletions(bool restarts)
    {
        await PassGapAsync(restarts);

        _clock.StepWall(days: -10);

        await WaitAsync(() => _node.Get<GapRiskWatch>().Groups.Count == 0);
        await AssertKeptAfterAsync(TimeSpan.FromHours(2));
    }

    [Fact]
    public async Task A_step_of_a_year_deletes_nothing()
    {
        await WaitAsync(() => _node.Get<ClockSynchronizer>().Clock.CalendarStepUs is not null);
        _clock.StepWall(days: 365);

        await WaitAsync(() => _node.Get<ClockSynchronizer>().Clock.CalendarStepUs > 0);
        await AssertKeptAfterAsync(TimeSpan.FromHours(2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Jobs_are_selected_by_the_times_that_they_show_after_a_wrong_date(bool rewinds)
    {
        using WiberClient client = Connect();
        await PassGapAsync(restarts: false);
        await client.CreateQueueAsync("mails");
        _clock.StepWall(days: -10);
        await WaitAsync(() => _node.Get<ClockSynchronizer>().Status.TimestampsAheadUs > 9 * TimeSpan.MicrosecondsPerDay);
        await client.StartJobAsync("mails", "older");
        _clock.Run(_node, TimeSpan.FromMinutes(20));
        await client.StartJobAsync("mails", "newer");

        async Task<string> FindAsync(JobFilter filter) =>
            string.Join(' ', (await client.FindJobsAsync("mails", filter)).Jobs.Select(job => job.Preview));

        IReadOnlyList<QueueJob> jobs = (await client.GetJobsAsync("mails")).Jobs;
        DateTimeOffset between = jobs[1].Since!.Value.AddMinutes(-10);
        if (rewinds)
        {
            await client.RewindTimestampsAsync(default);
        }

        Assert.True((await client.GetJobsAsync("mails")).Jobs[0].Since < between);
        Assert.Equal("newer", await FindAsync(new JobFilter { Since = between }));
        Assert.Equal("older", await FindAsync(new JobFilter { Until = between }));
    }

    private static Task WaitAsync(Func<bool> condition) => TestCluster.WaitUntilAsync(() => Task.FromResult(condition()), "the node's jobs");

    private WiberClient Connect() => new(_node.Cluster, LongTimeouts.Client);

    private long Count(string topic) => Broker.FindTopic(topic)!.Partitions[0].MessageCount;

    private async Task PassGapAsync(bool restarts)
    {
        _clock.StepWall(days: 10);
        if (restarts)
        {
            await _node.RestartAsync(keepsData: true);
        }

        await WaitAsync(() => _node.Get<GapRiskWatch>().Groups is [("work", 3), ("billing", 1)]);
    }

    private async Task AssertKeptAfterAsync(TimeSpan running)
    {
        _clock.Run(_node, running);
        using WiberClient client = Connect();

        // A whole round of the retention jobs lies between these two deletions.
        for (int round = 0; round < 2; round++)
        {
            await client.PublishAsync("brief", "expires");
            await WaitAsync(() => Count("brief") == 0);
        }

        Assert.Equal((5, true, true), Kept);
    }
}
