using Wiber.Node.Background.Retention;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Background;

/// <summary>Followers and backups hold removable segments, within limits of time and size.</summary>
public sealed class LogHoldTests
{
    private const long MinuteMs = 60_000;

    private static readonly LogIndex Removable = new(400);

    // Five segments of 100 entries and 1,000 bytes each; the last one is active.
    private static readonly LogNeeds Nobody = new(
        [.. Enumerable.Range(0, 5).Select(i => new SegmentExtent(new((ulong)(100 * i) + 1), new((ulong)(100 * i) + 100), 1000))],
        [],
        IsBackupRunning: false,
        RetentionBytes: 0,
        WaitsForInactive: true);

    private readonly LogHold _hold = new();

    [Theory]
    [InlineData(true, 50, 50)]
    [InlineData(true, 450, 400)]
    [InlineData(false, 250, 250)]
    [InlineData(false, 150, 400)]
    public void A_follower_holds_the_log_unless_it_is_down_and_far_behind(bool isActive, ulong match, ulong expected)
    {
        LogNeeds needs = Nobody with { Followers = [new FollowerStatus(new NodeId("n2"), new(match), isActive, null, null)] };

        Assert.Equal(new LogIndex(expected), _hold.Limit(Removable, needs, 0));
    }

    [Fact]
    public void A_follower_that_waits_for_a_snapshot_gets_another_chance_after_each_release()
    {
        LogNeeds needs = Nobody with { Followers = [new FollowerStatus(new NodeId("n2"), LogIndex.Zero, true, 0, 100)] };

        ulong[] limits = [.. new long[] { 0, 9, 10, 11 }.Select(minute => _hold.Limit(Removable, needs, minute * MinuteMs).Value)];

        Assert.Equal([0UL, 0UL, 400UL, 0UL], limits);
    }

    [Fact]
    public void A_snapshot_holds_the_log_for_as_long_as_it_advances()
    {
        ulong[] limits =
        [
            .. new (long Minute, long Sent)[] { (0, 1), (9, 2), (18, 3), (27, 1), (28, 3) }.Select(step => _hold.Limit(
                Removable,
                Nobody with { Followers = [new FollowerStatus(new NodeId("n2"), LogIndex.Zero, true, step.Sent, 100)] },
                step.Minute * MinuteMs).Value),
        ];

        Assert.Equal([0UL, 0UL, 0UL, 0UL, 400UL], limits);
    }

    [Theory]
    [InlineData(0, 10_000, 0)]
    [InlineData(1000, 1, 400)]
    public void A_backup_holds_the_log_until_it_ends_or_for_a_minute_above_the_size_limit(long retentionBytes, long minutes, ulong limit)
    {
        LogNeeds needs = Nobody with { IsBackupRunning = true, RetentionBytes = retentionBytes };

        Assert.Equal(LogIndex.Zero, _hold.Limit(Removable, needs, 0));
        Assert.Equal(LogIndex.Zero, _hold.Limit(Removable, needs, (minutes * MinuteMs) - 1));
        Assert.Equal(new LogIndex(limit), _hold.Limit(Removable, needs, minutes * MinuteMs));
    }
}
