using Wiber.Node.Jobs;
using Wiber.Node.Peers;
using Wiber.Node.Storage;

namespace Wiber.UnitTests.Jobs;

/// <summary>Goal: a voter that its own archiver filled keeps limiting producers, but only for a bounded time.</summary>
public sealed class DiskRecoveryTests
{
    private readonly DiskRecovery _recovery = new();

    [Fact]
    public void A_disk_that_another_program_filled_does_not_recover_even_if_copies_are_made_later()
    {
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, writeCount: 0, nowMs: 0));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, writeCount: 0, nowMs: 1));
    }

    [Fact]
    public void A_recovery_ends_after_the_copies_were_deleted_and_the_write_was_retried()
    {
        long retriedMs = new StorageThreadOptions().DiskFullRetryMs;
        Assert.False(_recovery.Update(isExhausted: false, hasTemporaryCopies: true, writeCount: 0, nowMs: 0));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, writeCount: 0, retriedMs));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, writeCount: 0, DiskRecovery.RetryMs));
    }

    [Fact]
    public void Copies_that_remain_limit_producers_for_a_bounded_time_in_each_exhaustion()
    {
        const long endMs = DiskRecovery.DurationMsMax;
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, writeCount: 0, nowMs: 0));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, writeCount: 0, endMs - 1));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, writeCount: 0, endMs));

        Assert.False(_recovery.Update(isExhausted: false, hasTemporaryCopies: true, writeCount: 0, endMs + 1));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: true, writeCount: 0, endMs + 2));
    }

    [Fact]
    public void A_copy_between_two_measurements_starts_a_recovery_once()
    {
        Assert.False(_recovery.Update(isExhausted: false, hasTemporaryCopies: false, writeCount: 0, nowMs: 0));
        Assert.True(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, writeCount: 1, nowMs: 200));
        Assert.False(_recovery.Update(isExhausted: true, hasTemporaryCopies: false, writeCount: 1, 200 + DiskRecovery.RetryMs));
    }

    [Fact]
    public void A_voter_that_hangs_at_the_end_of_its_recovery_stops_producers_for_less_than_five_seconds()
    {
        var report = new PeerDisk { Node = "n3", IsExhausted = true, IsRecovering = true };

        Assert.Equal(report, DiskRecovery.Expire(report, ageMs: 1_000));
        Assert.Equal(report with { IsRecovering = false }, DiskRecovery.Expire(report, ageMs: 4_800 - DiskRecovery.DurationMsMax));
    }
}
