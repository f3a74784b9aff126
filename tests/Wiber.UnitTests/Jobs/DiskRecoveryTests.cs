using Wiber.Node.Jobs;

namespace Wiber.UnitTests.Jobs;

/// <summary>Goal: a voter that its own archiver filled keeps limiting producers, but only for a bounded time.</summary>
public sealed class DiskRecoveryTests
{
    private readonly DiskRecovery _recovery = new();

    [Fact]
    public void A_disk_that_another_program_filled_does_not_recover_even_if_copies_are_made_later()
    {
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, nowMs: 0));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, nowMs: 1));
    }

    [Fact]
    public void A_recovery_ends_after_the_copies_were_deleted_and_the_write_was_retried()
    {
        Assert.False(_recovery.Update(isExhausted: false, hasTemporaryCopies: true, nowMs: 0));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, DiskRecovery.RetryMs - 1));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, DiskRecovery.RetryMs));
    }

    [Fact]
    public void Copies_that_remain_limit_producers_for_a_bounded_time_in_each_exhaustion()
    {
        const long endMs = DiskRecovery.DurationMsMax;
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, nowMs: 0));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, endMs - 1));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, endMs));

        Assert.False(_recovery.Update(isExhausted: false, hasTemporaryCopies: true, endMs + 1));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, endMs + 2));
    }
}
