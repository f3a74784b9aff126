using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Gateway.Live;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Live.Feeds;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>
/// Goal: the gateway remembers hours, every election of them, and no more than fits. Method: its memories with made-up times, and a
/// feed that goes on while no page is open.
/// </summary>
public sealed class HistoryTests
{
    private const long Minute = 60_000;
    private const long Hour = 60 * Minute;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    public void The_last_minutes_are_close_together_and_hours_ago_every_election_is_there()
    {
        var history = new ClusterHistory();
        for (long at = 0; at <= 8 * Hour; at += 2_000)
        {
            // n1 leads term 1, and from 5 hours on term 2 after a moment without a leader.
            history.Add(Point(at, at == 5 * Hour ? "candidate" : "leader", at < 5 * Hour ? 1 : 2));
        }

        IReadOnlyList<ClusterPoint> points = history.ToList();
        Assert.InRange(points[0].At, 2 * Hour - Minute, 2 * Hour + Minute);
        Assert.InRange(points.Count(point => point.At > (8 * Hour) - (5 * Minute)), 149, 151);
        Assert.InRange(points.Count, 700, 1_000);
        Assert.Equal(
            [(5 * Hour, "candidate"), ((5 * Hour) + 2_000, "leader")],
            points.Where(point => point.At is >= 5 * Hour and <= (5 * Hour) + 2_000).Select(point => (point.At, point.Nodes[0].Role)));
    }

    [Fact]
    public void Elections_without_end_do_not_fill_the_memory()
    {
        var history = new ClusterHistory();
        for (int i = 0; i < 20_000; i++)
        {
            history.Add(Point(i * 1_000L, "candidate", i));
        }

        Assert.InRange(history.ToList().Count, 2_000, 2_400);
    }

    [Fact]
    public void Lags_of_groups_are_kept_for_hours_and_go_with_their_group()
    {
        var lags = new GroupLags();
        for (long at = 0; at <= 7 * Hour; at += 2_000)
        {
            lags.Add([Group("billing", at)], DateTimeOffset.FromUnixTimeMilliseconds(at));
        }

        long[][] points = lags.Of("billing");
        Assert.Equal([Hour, Hour], points[0]);
        Assert.Equal((6 * 180) + 1, points.Length);
        lags.Add([Group("other", 1)], DateTimeOffset.FromUnixTimeMilliseconds(8 * Hour));
        Assert.Empty(lags.Of("billing"));
    }

    [Fact]
    public async Task A_feed_that_remembers_goes_on_without_pages_and_hurries_for_one()
    {
        var feed = new RememberingFeed();
        using var ending = new CancellationTokenSource();
        var loop = new FeedLoop(feed, NullLogger.Instance, ending.Token);
        loop.Start();
        await feed.Looked.WaitAsync(Patience);
        Assert.False(await feed.Looked.WaitAsync(TimeSpan.FromMilliseconds(200)));

        using var page = new Outbox();
        loop.Add(page);
        Assert.True(await feed.Looked.WaitAsync(Patience));
        Assert.StartsWith("look", Encoding.UTF8.GetString(await page.TakeAsync(CancellationToken.None).WaitAsync(Patience)), StringComparison.Ordinal);
        loop.Remove(page);
        await ending.CancelAsync();
    }

    private static ClusterPoint Point(long at, string role, long term) =>
        new() { At = at, Nodes = [new NodePoint { Id = "n1", Role = role, Term = term }] };

    private static GroupHead Group(string name, long lag) => new(name, "wiber", "stable", 1, lag, []);

    /// <summary>Looks every few milliseconds for a page, and else once an hour.</summary>
    private sealed class RememberingFeed : ILiveFeed
    {
        private int _looks;

        public SemaphoreSlim Looked { get; } = new(0);

        public string Name => "remembering";

        public TimeSpan Interval => TimeSpan.FromMilliseconds(10);

        public TimeSpan? IdleInterval => TimeSpan.FromHours(1);

        public Task<byte[]?> LookAsync(CancellationToken cancellationToken)
        {
            Looked.Release();
            return Task.FromResult<byte[]?>(Encoding.UTF8.GetBytes($"look {++_looks}"));
        }
    }
}
