using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Digests;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Repair;
using Wiber.UnitTests.Broker.Archiving;
using Wiber.UnitTests.Storage;

namespace Wiber.UnitTests.Background.Recovery;

/// <summary>The node n1 serves a log of 10 entries, and has no leader.</summary>
public sealed class RecoveryJobTests
{
    private static readonly Term Term = new(2);
    private static readonly Membership Three = Membership.Of(new LogBuilder().AppendMembership(1, "n1", "n2", "n3"));

    private readonly ArchivingNode _node = new();
    private PeerLog[] _peers = [];
    private long _nowMs;

    [Theory]
    [InlineData(9, 0)]
    [InlineData(12, 12)]
    public void An_accepted_loss_lowers_the_vote_limit_only_to_the_longest_reachable_log(ulong peerEnd, ulong remaining)
    {
        UncertainEnd.Record(_node.Disk, LogEnd.OfTerm(Term));
        _peers = [Peer(1) with { End = End(peerEnd) }];
        (RecoveryJob job, VoteGuard votes) = Start(awaitsSnapshot: false);

        _node.Disk.WriteAll("accept-loss-9", []);
        Assert.Contains("waiting for n3. If that data is gone for good, run `wiber node accept-loss n1 --after 10`", Run(job)?.Reason);
        Assert.Equal(LogEnd.OfTerm(Term), votes.Uncertain);

        _node.Disk.WriteAll("accept-loss-10", []);
        RecoveryAction.Wait? wait = Run(job);

        Assert.False(_node.Disk.Exists("accept-loss-10"));
        Assert.Equal((remaining, remaining), (votes.Uncertain.Index.Value, UncertainEnd.Read(_node.Disk).Index.Value));
        Assert.Equal(remaining > 0 ? true : null, wait?.Reason.Contains("a shorter log than n2", StringComparison.Ordinal));
        Assert.Null(wait?.Loss);
    }

    [Fact]
    public void A_lost_state_is_reported_only_if_no_voter_can_supply_it()
    {
        RecoveryJob job = Start(awaitsSnapshot: true).Job;
        const PeerTraits Stateless = PeerTraits.Electable | PeerTraits.AwaitsState;

        _peers = [Peer(1) with { Traits = Stateless }];
        Assert.Null(Run(job));

        _peers = [_peers[0], Peer(2) with { Traits = Stateless }];
        Assert.Contains("Otherwise restore a backup", Run(job)?.Reason);

        _peers = [_peers[0], Peer(2) with { Traits = PeerTraits.Recovering }];
        Assert.Contains("Otherwise salvage n3,", Run(job)?.Reason);

        _peers = [_peers[0], Peer(2)];
        Assert.Null(Run(job));
    }

    private static LogEnd End(ulong index) => new(Term, new LogIndex(index));

    private static PeerLog Peer(int position) =>
        new("test", Three.Voters[position], new PlacedMembership(new LogIndex(1), Three)) { Traits = PeerTraits.Electable, End = End(10) };

    private (RecoveryJob Job, VoteGuard Votes) Start(bool awaitsSnapshot)
    {
        LogEnd end = End(10);
        var status = new ReplicaStatus(Role.Follower, Term, null, default, end.Index, end.Index, 0, [], Three, new LogIndex(1), awaitsSnapshot)
        {
            End = end,
            DurableEnd = end,
            MayCampaign = true,
        };
        var digestParts = new DigestParts(Three.Voters[0], _node.Broker)
        {
            Status = () => status,
            IsConnected = _ => true,
            Poll = (_, _, _) => { },
        };
        var digests = new DigestJob(digestParts, NullLogger.Instance);
        var votes = new VoteGuard(_node.Log.Recovered.State, UncertainEnd.Read(_node.Disk), electionMs: 100);
        var parts = new RecoveryParts(
            _node.Disk, StoreFixture.Options, (_, _) => [.. _peers], new RepairHistory(_node.Disk, () => 0), NullLogger.Instance);
        var snapshots = new SnapshotSource(new TestLog(), _node.Store, () => 1);
        var serving = new ServingParts(Three.Voters[0], _node.Log, _node.Broker, votes, _node.Archiver, digests, snapshots, () => status);
        return (new RecoveryJob(parts, serving), votes);
    }

    private RecoveryAction.Wait? Run(RecoveryJob job)
    {
        for (int round = 0; round < 3; round++)
        {
            job.Run(_nowMs += 60_000);
        }

        return job.Wait;
    }
}
