using System.Threading.Channels;
using Wiber.Client.Api;
using Wiber.Client.Consuming;
using Wiber.Client.Reading;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Api;
using Wiber.UnitTests.Client.Failover;

namespace Wiber.UnitTests.Client.Consuming;

/// <summary>How reads share polls and connections, with a manual clock and without sockets.</summary>
public sealed class FetchPoolTests : IWaitRoute
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);
    private static readonly FetchAnswer Empty = new() { Messages = [], Cursor = "1~0-5", Complete = true };

    private readonly ManualClock _clock = new();
    private readonly Channel<Poll> _polls = Channel.CreateUnbounded<Poll>();
    private readonly FetchPool _pool;

    public FetchPoolTests() => _pool = new FetchPool(new SharedPoll(this, _clock), _clock);

    [Fact]
    public async Task A_new_read_replaces_the_poll_and_only_a_ready_read_leaves_it()
    {
        Task<bool> reply = JoinAsync(new WaitedRead(ReplyAddress.RepliesTopic, 3, "7~3-1", "id"));
        Poll first = await NextPollAsync();
        Task<bool> partition = JoinAsync(new WaitedRead("t", 0));
        Poll second = await NextPollAsync();
        Assert.Equal(first.Request.Id, second.Request.Id);

        second.SetResult(new WaitResponse([Array.FindIndex(second.Request.Reads!, read => read.Topic == "t")], "7~2-4.3-9"));

        Assert.True(await partition);
        Assert.Equal("7~3-9", Assert.Single((await NextPollAsync()).Request.Reads!).Cursor);
        Assert.False(reply.IsCompleted);
    }

    [Fact]
    public async Task A_read_without_a_long_poll_fails_with_the_shared_poll_and_fetches_after_it_has_recovered()
    {
        var wait = TimeSpan.FromSeconds(2);
        var read = new PooledRead(_pool, new WaitedRead("t", 0));
        Task<FetchAnswer> FetchAsync() => read.FetchAsync(wait, _ => Task.FromResult(Empty), default).WaitAsync(Deadline);
        await FetchAsync();
        Assert.All(Enumerable.Range(0, FetchPool.LongPollsMax), _ => Assert.True(_pool.TryBeginLongPoll(isActive: true)));

        Task<FetchAnswer> failing = FetchAsync();
        (await NextPollAsync()).SetException(new WiberApiException(WiberErrorCodes.NoLeader, 503, "stalled"));
        Assert.True((await Assert.ThrowsAsync<WiberApiException>(() => failing)).AwaitsLeader);

        foreach (TimeSpan timeout in (TimeSpan[])[wait, PooledRead.IdleMax])
        {
            Task<FetchAnswer> page = FetchAsync();
            for (int half = 0; half < 2; half++)
            {
                Poll poll = await NextPollAsync();
                Assert.Equal((Empty.Cursor, false), (poll.Request.Reads![0].Cursor, page.IsCompleted));
                _clock.Advance(timeout / 2);
                poll.SetResult(new WaitResponse([], null));
            }

            await page;
            Assert.Equal(_clock.GetTimestamp(), read.IdleUntil);
        }
    }

    [Fact]
    public async Task A_long_poll_in_the_shared_poll_ends_at_its_own_timeout()
    {
        var wait = TimeSpan.FromMilliseconds(50);
        Assert.All(Enumerable.Range(0, FetchPool.LongPollsMax), _ => Assert.True(_pool.TryBeginLongPoll(isActive: true)));
        Task<FetchAnswer> page = new PooledRead(_pool, new WaitedRead("t", 0)).LongPollAsync(wait, _ => Task.FromResult(Empty), default);
        await NextPollAsync();
        Assert.False(page.IsCompleted);

        _clock.Advance(wait);

        Assert.Same(Empty, await page.WaitAsync(Deadline));
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(0, "id")]
    public async Task Held_messages_and_a_reply_in_any_partition_are_polled_for(int held, string? correlationId)
    {
        var read = new PooledRead(_pool, new WaitedRead(ReplyAddress.RepliesTopic, null, CorrelationId: correlationId));
        Task<FetchAnswer> FetchAsync() => read.FetchAsync(TimeSpan.FromHours(1), _ => Task.FromResult(Empty with { Held = held }), default);
        await FetchAsync();
        Assert.All(Enumerable.Range(0, FetchPool.LongPollsMax), _ => Assert.True(_pool.TryBeginLongPoll(isActive: true)));
        Task<FetchAnswer> page = FetchAsync();
        Assert.Equal((false, 0), (page.IsCompleted, _pool.Shared.Count));

        _clock.Advance(RequestLimits.RetryPause);

        await page.WaitAsync(Deadline);
    }

    [Theory]
    [InlineData(400, true)]
    [InlineData(401, true)]
    [InlineData(403, true)]
    [InlineData(404, false)]
    public async Task Only_a_missing_route_ends_the_shared_poll(int status, bool continues)
    {
        Task<bool> waiting = JoinAsync(new WaitedRead("t", 0));

        (await NextPollAsync()).SetException(new WiberApiException("rejected", status, "rejected"));

        Assert.Equal(continues, await waiting);
        _ = JoinAsync(new WaitedRead("t", 0));
        Assert.Equal(continues ? 1 : 0, _pool.Shared.Count);
    }

    [Fact]
    public async Task The_cursor_of_a_filtered_read_advances()
    {
        var read = new WaitedRead("t", 1, "7~1-0") { Filter = "key=a" };
        _ = JoinAsync(read);

        await RespondAsync(read, new() { ["t"] = "7~0-3.1-9" });
        await RespondAsync(read with { Cursor = "7~1-9" }, cursors: []);

        async Task RespondAsync(WaitedRead expected, Dictionary<string, string>? cursors)
        {
            Poll poll = await NextPollAsync();
            Assert.Equal(expected, Assert.Single(poll.Request.Reads!));
            poll.SetResult(new WaitResponse([], null) { Cursors = cursors });
        }
    }

    [Theory]
    [InlineData("id", null)]
    [InlineData(null, "key=a")]
    public async Task An_uncommitted_reply_or_an_ignored_filter_causes_a_backoff(string? correlationId, string? filter)
    {
        var read = new PooledRead(_pool, new WaitedRead(ReplyAddress.RepliesTopic, 0, CorrelationId: correlationId) { Filter = filter });
        Task<FetchAnswer> FetchAsync() => read.FetchAsync(TimeSpan.FromHours(1), _ => Task.FromResult(Empty), default);
        await FetchAsync();
        Assert.All(Enumerable.Range(0, FetchPool.LongPollsMax), _ => Assert.True(_pool.TryBeginLongPoll(isActive: true)));
        Task<FetchAnswer> page = FetchAsync();

        (await NextPollAsync()).SetResult(new WaitResponse([0], null));

        Assert.NotSame(page, await Task.WhenAny(page, Task.Delay(100)));
        await _clock.AdvanceUntilAsync(() => page.IsCompleted);
    }

    [Fact]
    public async Task A_missing_route_is_tried_again_after_a_while()
    {
        Task<bool> first = JoinAsync(new WaitedRead("t", 0));
        (await NextPollAsync()).SetException(new WiberApiException("unknown_path", 404, "unknown path"));
        Assert.False(await first);
        Assert.False(await JoinAsync(new WaitedRead("t", 0)));

        _clock.Advance(TimeSpan.FromMilliseconds(SharedPoll.UnsupportedMs));

        Task<bool> waiting = JoinAsync(new WaitedRead("t", 0));
        (await NextPollAsync()).SetResult(new WaitResponse([0], null));
        Assert.True(await waiting);
    }

    [Fact]
    public async Task Fetches_take_turns_and_those_that_keep_retrying_do_not_block_the_others()
    {
        for (int i = 0; i < FetchPool.FetchesMax; i++)
        {
            _ = _pool.FetchInTurnAsync(() => new TaskCompletionSource<FetchAnswer>().Task, default);
        }

        Task<FetchAnswer> next = _pool.FetchInTurnAsync(() => Task.FromResult(Empty), default);
        Assert.False(next.IsCompleted);

        _clock.Advance(FetchPool.TurnMax);

        await next.WaitAsync(Deadline);
    }

    Task<WaitResponse> IWaitRoute.WaitAsync(WaitRequest reads, TimeSpan wait)
    {
        var poll = new Poll(reads);
        _polls.Writer.TryWrite(poll);
        return poll.Task;
    }

    private Task<bool> JoinAsync(WaitedRead read) => _pool.Shared.TryWaitAsync(read, PooledRead.IdleMax, default).WaitAsync(Deadline);

    private Task<Poll> NextPollAsync() => _polls.Reader.ReadAsync().AsTask().WaitAsync(Deadline);

    private sealed class Poll(WaitRequest request) : TaskCompletionSource<WaitResponse>
    {
        public WaitRequest Request => request;
    }
}
