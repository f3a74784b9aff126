using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Replica;

/// <summary>
/// Goal: a node counts as stalled when it cannot receive new messages, and not during an election or while it catches up.
/// Method: the test sets the status and runs the periodic checks itself.
/// </summary>
public sealed class StallWatchTests : IAsyncLifetime
{
    /// <summary>Two seconds.</summary>
    private const int ChecksUntilStalled = 8;

    private static readonly NodeId Leader = new("n1", 1);

    private readonly ReplicaStallWatch _watch;
    private NodeId? _leader = Leader;
    private ulong _leaderCommit;
    private ulong _applied;
    private HealthVerdict _health;

    public StallWatchTests() => _watch = new ReplicaStallWatch(Status, () => new LogIndex(_applied), electionTimeoutMsMax: 600);

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _watch.DisposeAsync();

    [Fact]
    public void Elections_do_not_stall_a_node()
    {
        CancellationToken token = _watch.Token;
        for (int election = 0; election < 3; election++)
        {
            _leader = null;
            Check(ChecksUntilStalled - 1);
            _leader = Leader;
            Check(1);
        }

        Assert.False(token.IsCancellationRequested);
    }

    [Fact]
    public void A_node_without_a_leader_stalls_and_recovers_as_soon_as_it_has_one()
    {
        CancellationToken token = _watch.Token;
        _leader = null;
        Check(ChecksUntilStalled);
        Assert.True(token.IsCancellationRequested);
        Assert.True(_watch.IsStalled);

        _leader = Leader;

        Assert.False(_watch.IsStalled);
    }

    [Fact]
    public void A_follower_that_gets_heartbeats_but_no_entries_stalls()
    {
        Check(ChecksUntilStalled);
        Assert.False(_watch.IsStalled);

        _leaderCommit = 1;
        Check(ChecksUntilStalled);

        Assert.True(_watch.IsStalled);
    }

    [Fact]
    public void A_follower_that_catches_up_does_not_stall()
    {
        CancellationToken token = _watch.Token;
        _leaderCommit = 1_000;
        for (_applied = 1; _applied < 5; _applied++)
        {
            Check(ChecksUntilStalled);
        }

        Assert.False(token.IsCancellationRequested);
    }

    [Fact]
    public void A_follower_with_a_stalled_disk_stalls_as_soon_as_other_nodes_are_ahead()
    {
        _health = HealthVerdict.DiskStalled;
        Check(1);
        Assert.False(_watch.IsStalled);

        _leaderCommit = 1;
        Check(1);

        Assert.True(_watch.IsStalled);
    }

    [Fact]
    public void A_diverged_follower_sends_its_readers_away()
    {
        _health = HealthVerdict.Diverged;
        Check(1);

        Assert.True(_watch.IsStalled);
    }

    private void Check(int count)
    {
        for (int i = 0; i < count; i++)
        {
            _watch.Check();
        }
    }

    private ReplicaStatus Status()
    {
        var applied = new LogIndex(_applied);
        return new ReplicaStatus(Role.Follower, Term.Zero, _leader, applied, applied, applied, 0, [], Membership.Unknown, LogIndex.Zero, false)
        {
            ReplicaHealth = _health,
            LeaderCommitIndex = new LogIndex(_leaderCommit),
        };
    }
}
