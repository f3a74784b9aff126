using Wiber.Node.Background.Health;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Background;

public sealed class SlowStoreCheckTests
{
    private static readonly LogIndex Commit = new(1_000);

    private readonly SlowStoreCheck _check = new();

    [Theory]
    [InlineData(2, 2, 15)]
    [InlineData(2, 6, 30)]
    [InlineData(2, 40, null)]
    [InlineData(30, 30, null)]
    public void A_leader_that_takes_40_rounds_is_slow_only_if_a_majority_is_far_faster(int second, int third, int? slowFrom)
    {
        int? found = null;
        for (int round = 0; round < 40; round++)
        {
            LogIndex AppliedAfter(int rounds) => new((ulong)Math.Min(1_000, 1_000 * round / rounds));

            _check.Update(Commit, AppliedAfter(40), [AppliedAfter(second), AppliedAfter(third)], majority: 2);
            found ??= _check.IsSlow ? round : null;
        }

        Assert.Equal(slowFrom, found);
    }

    [Fact]
    public void A_former_leader_stays_slow_until_it_has_applied_the_entry()
    {
        while (!_check.IsSlow)
        {
            _check.Update(Commit, LogIndex.Zero, [Commit, Commit], majority: 2);
        }

        _check.Update(applicable: null, Commit.Previous, [Commit, Commit], majority: 2);
        Assert.True(_check.IsSlow);

        _check.Update(applicable: null, Commit, [Commit, Commit], majority: 2);
        Assert.False(_check.IsSlow);
    }
}
