using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Gateway.Live;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>Goal: a page that opens does not keep the old frame of an idle feed. Method: a feed whose intervals never elapse.</summary>
public sealed class IdleFeedTests
{
    [Fact]
    public async Task An_idle_feed_is_read_at_once_for_its_first_page()
    {
        var timeout = TimeSpan.FromSeconds(20);
        var feed = new SlowFeed();
        using var ending = new CancellationTokenSource();
        var loop = new FeedLoop(feed, NullLogger.Instance, ending.Token);
        loop.Start();
        Assert.True(await feed.Looked.WaitAsync(timeout));

        using var page = new Outbox();
        loop.Add(page);

        Assert.True(await feed.Looked.WaitAsync(timeout));
        await ending.CancelAsync();
    }

    private sealed class SlowFeed : ILiveFeed
    {
        public SemaphoreSlim Looked { get; } = new(0);

        public string Name => "slow";

        public TimeSpan Interval => TimeSpan.FromHours(1);

        public TimeSpan? IdleInterval => TimeSpan.FromHours(2);

        public Task<byte[]?> LookAsync(CancellationToken cancellationToken)
        {
            Looked.Release();
            return Task.FromResult<byte[]?>(null);
        }
    }
}
