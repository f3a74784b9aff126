using System.Collections.Concurrent;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Consuming;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Alerts;

/// <summary>A receiver that fails or hangs delays alerts, but loses none.</summary>
public sealed class ProblemWatcherTests
{
    private const string TeamsPath = "/workflows/1/triggers/manual/paths/invoke";
    private const string DiscordPath = "/api/webhooks/123456789012345678/token";

    private readonly SkippingClock _clock = new();
    private readonly ConcurrentQueue<string> _raised = new();
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<string> _delivered = new();
    private volatile string[] _queues = [];

    [Theory]
    [InlineData(true, "the receiver exceeded the time limit of 1m")]
    [InlineData(false, "offline")]
    public async Task A_problem_that_comes_and_goes_during_an_outage_of_the_receiver_is_delivered_in_order(
        bool hangs, string reason)
    {
        var repaired = new TaskCompletionSource();
        _queues = ["a"];
        await using Running watcher = Start((_, token) => repaired.Task.IsCompleted ? Task.CompletedTask
            : hangs ? Task.Delay(Timeout.Infinite, token)
            : throw new MessageFailedException("offline"));
        await SkipUntilAsync(() => !_raised.IsEmpty);
        _queues = [];
        await SkipUntilAsync(() => _raised.Count == 2 && _failures.Count > 1);

        repaired.SetResult();

        await SkipUntilAsync(() => watcher.Watcher.PendingCount == 0);
        Assert.Equal(["New jobs/a", "Ended jobs/a"], _delivered);
        Assert.Equal($"the alert for jobs/a was not delivered: {reason}; retrying in 1s", _failures.First());
    }

    [Fact]
    public async Task An_alert_that_the_receiver_always_rejects_blocks_only_its_own_problem()
    {
        _queues = ["a", "b"];
        await using Running watcher =
            Start((alert, _) => alert is { Finding.Target: "a", Change: AlertChange.New } ? throw new MessageFailedException("no")
                : Task.CompletedTask);
        await SkipUntilAsync(() => _raised.Count == 2);
        _queues = [];

        await SkipUntilAsync(() => _delivered.Count == 2 && _failures.Count > 3);

        Assert.Equal(["New jobs/b", "Ended jobs/b"], _delivered);
        Assert.StartsWith("2 alerts were not delivered", watcher.Watcher.DescribeUndelivered(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_outbox_stops_the_polling_until_the_receiver_has_recovered()
    {
        var repaired = new TaskCompletionSource();
        _queues = [.. Enumerable.Range(0, AlertOutbox.Capacity).Select(i => $"q{i}")];
        await using Running watcher = Start((_, token) => repaired.Task.WaitAsync(token));
        await SkipUntilAsync(() => _raised.Count == AlertOutbox.Capacity);
        _queues = [.. _queues, "late"];
        await SkipUntilAsync(() => _failures.Count > 2);
        Assert.Equal(AlertOutbox.Capacity, watcher.Watcher.PendingCount);

        repaired.SetResult();

        await SkipUntilAsync(() => _delivered.Count == AlertOutbox.Capacity + 1);
    }

    [Theory]
    [InlineData(300, "5m")]
    [InlineData(1_000_000, "1h")]
    public async Task The_backoff_follows_the_receiver_up_to_a_limit(int seconds, string backoff)
    {
        _queues = ["a"];
        await using Running watcher = Start((_, _) => throw new DeliveryException("busy") { RetryAfter = TimeSpan.FromSeconds(seconds) });

        await SkipUntilAsync(() => !_failures.IsEmpty);

        Assert.EndsWith($"busy; retrying in {backoff}", _failures.First(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TeamsPath, 25, 300)]
    [InlineData(DiscordPath, 5, 2)]
    [InlineData("/v1/spaces/A/messages", 1, 1)]
    [InlineData("/services/slack", 1, 1)]
    public async Task A_burst_and_its_retries_stay_within_the_rate_of_the_service(string path, int postsMax, int seconds)
    {
        var posts = new ConcurrentQueue<long>();
        await using FakeApiNode webhook = await FakeApiNode.StartAsync((context, _) =>
        {
            posts.Enqueue(_clock.GetTimestamp());
            return Task.FromResult(context.Response.StatusCode = posts.Count % 3 == 0 ? 503 : 202);
        });
        var receiver = new WebhookReceiver(new Uri(webhook.Uri, path), format: null);
        _queues = [.. Enumerable.Range(0, postsMax + 3).Select(i => $"q{i}")];
        await using Running watcher = Start(receiver.SendAsync, receiver);

        await SkipUntilAsync(() => _delivered.Count == _queues.Length, receiver.Interval / 4);

        // A timer can fire a tick early.
        Assert.All(
            posts.Zip(posts.Skip(postsMax), _clock.GetElapsedTime),
            window => Assert.InRange(window.TotalSeconds, seconds - 0.05, double.MaxValue));
    }

    [Theory]
    [InlineData(DiscordPath, 404, 1)]
    [InlineData(TeamsPath, 404, 1)]
    [InlineData("/hooks/ops", 410, 1)]
    [InlineData("/hooks/ops", 404, 64)]
    public async Task A_deleted_webhook_ends_the_watcher(string path, int status, int attempts)
    {
        await using FakeApiNode webhook = await FakeApiNode.StartAsync((context, _) => Task.FromResult(context.Response.StatusCode = status));
        var receiver = new WebhookReceiver(new Uri(webhook.Uri, path), format: null);
        _queues = ["a", "b"];
        Running watcher = Start(receiver.SendAsync, receiver);

        await SkipUntilAsync(() => watcher.Completion.IsCompleted, TimeSpan.FromMinutes(1));

        DeliveryException error = await Assert.ThrowsAsync<DeliveryException>(() => watcher.DisposeAsync().AsTask());
        Assert.Matches($"status {status}; the webhook was deleted", error.Message);
        Assert.Equal((attempts, error.Message), (webhook.Requests.Count, _failures.Last()));
    }

    [Fact]
    public async Task A_quiet_cluster_triggers_a_Teams_flow_every_month()
    {
        await using Running watcher = Start((_, _) => Task.CompletedTask, new WebhookReceiver(new Uri($"http://127.0.0.1{TeamsPath}"), null));
        DateTimeOffset start = _clock.GetUtcNow();

        await SkipUntilAsync(() => _delivered.Count >= 2, TimeSpan.FromDays(2));

        Assert.All(_delivered, alert => Assert.Equal("Test test/alert", alert));
        Assert.InRange((_clock.GetUtcNow() - start).TotalDays, 28, double.MaxValue);
    }

    private static string Describe(Alert alert) => $"{alert.Change} {alert.Finding.Key}";

    private Task SkipUntilAsync(Func<bool> condition, TimeSpan? step = null) => TestCluster.WaitUntilAsync(
        () =>
        {
            _clock.Skip(step ?? TimeSpan.FromSeconds(15));
            return Task.FromResult(condition());
        },
        "the watcher");

    private Running Start(Func<Alert, CancellationToken, Task> receive, WebhookReceiver? webhook = null)
    {
        ClusterFinding dead =
            ClusterFinding.Warning(WorkFindings.DeadJobsCheck, "", "dead", null) with { Kind = WorkFindings.JobsKind };
        return new Running(new ProblemWatcher(
            _ => Task.FromResult(new ProblemList("shop", [.. _queues.Select(queue => dead with { Target = queue })], Term: 1)),
            async (alert, token) =>
            {
                await receive(alert, token);
                _delivered.Enqueue(Describe(alert));
            },
            _clock)
        {
            TimeLimit = webhook is null ? ProblemWatcher.DefaultTimeLimit : TimeSpan.Zero,
            GetPause = () => webhook?.Interval ?? TimeSpan.Zero,
            SendsMonthlyTest = webhook?.Service == WebhookBody.Teams,
            OnAlert = alert => _raised.Enqueue(Describe(alert)),
            OnFailure = _failures.Enqueue,
        });
    }

    private sealed class Running : IAsyncDisposable
    {
        private readonly CancellationTokenSource _stop = new();

        public Running(ProblemWatcher watcher) => (Watcher, Completion) = (watcher, watcher.RunAsync(_stop.Token, _stop.Token));

        public ProblemWatcher Watcher { get; }

        public Task Completion { get; }

        public async ValueTask DisposeAsync()
        {
            await _stop.CancelAsync();
            await Completion;
            _stop.Dispose();
        }
    }
}
