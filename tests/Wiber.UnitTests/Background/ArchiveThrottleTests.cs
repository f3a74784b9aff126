using Wiber.Node.Background.Archiving;

namespace Wiber.UnitTests.Background;

public sealed class ArchiveThrottleTests
{
    private static readonly long[] NoSyncs = [0, 0, 0];
    private static readonly long[] LongTail = [95, 0, 5];

    private readonly ArchiveThrottle _throttle = new();
    private NodeActivity _totals = new(0, 0, NoSyncs);

    public ArchiveThrottleTests() => AfterOneSecond(NoSyncs);

    [Theory]
    [InlineData(5_000, 10, 1)]
    [InlineData(2_000_000, 2, 50)]
    [InlineData(300_000, 1_000, 50)]
    public void A_node_is_busy_with_many_bytes_or_with_many_small_operations(long bytes, long operations, double factor) =>
        Assert.Equal(factor, AfterOneSecond(NoSyncs, bytes, operations));

    [Fact]
    public void Pauses_grow_while_syncs_have_a_long_tail_and_shrink_afterward()
    {
        Assert.Equal([2, 4, 8, 16, 32, 64, 128, 200, 200], Delay());
        Assert.Equal(100, AfterOneSecond([95, 5, 0]));
    }

    [Fact]
    public void Pauses_halve_every_second_after_a_burst()
    {
        AfterOneSecond(NoSyncs, bytes: 2_000_000);

        Assert.Equal([25, 12.5, 6.25, 3.125, 1.5625, 1], Enumerable.Range(0, 6).Select(_ => AfterOneSecond(NoSyncs)).ToArray());
    }

    [Fact]
    public void A_disk_that_is_always_slow_does_not_lengthen_the_pauses() => Assert.Equal(1, AfterOneSecond([0, 0, 100]));

    [Theory]
    [InlineData(0, 2L << 30, 50)]
    [InlineData(0, 1L << 40, 1)]
    [InlineData(0, null, 0)]
    [InlineData(2_000_000, 0L, 50)]
    public void Keeping_up_takes_precedence_over_latency(long bytes, long? backlog, double factor)
    {
        Delay();

        Assert.Equal(factor, AfterOneSecond(LongTail, bytes, backlog: backlog));
    }

    [Theory]
    [InlineData(100_000, 4)]
    [InlineData(64 << 20, 0.0625)]
    public void Reclaiming_pauses_for_clients_but_outpaces_the_growth_of_the_log(long bytes, double factor)
    {
        Assert.Equal(4, AfterOneSecond(LongTail, bytes: 64 << 20, isReclaiming: true));
        Assert.Equal(factor, AfterOneSecond(LongTail, bytes, isReclaiming: true));
    }

    [Fact]
    public void Reclaiming_is_never_slower_than_archiving() =>
        Assert.Equal(1, AfterOneSecond(LongTail, bytes: 2_000_000, backlog: 1L << 40, isReclaiming: true));

    [Fact]
    public void An_idle_node_reclaims_at_its_usual_pace() => Assert.Equal(1, AfterOneSecond(NoSyncs, isReclaiming: true));

    private double[] Delay() => [.. Enumerable.Range(0, 9).Select(_ => AfterOneSecond(LongTail))];

    private double AfterOneSecond(long[] syncs, long bytes = 0, long operations = 0, long? backlog = 0, bool isReclaiming = false)
    {
        _totals = new NodeActivity(
            _totals.LogBytes + bytes, _totals.Operations + operations, [.. _totals.Syncs.Zip(syncs, (total, added) => total + added)]);
        return _throttle.Update(_totals, TimeSpan.FromSeconds(1), backlog is { } size ? new ArchiveBacklog(size, isReclaiming) : null);
    }
}
