using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Peers;

/// <summary>Goal: a node rejects retired members, and never a node that Raft may need.</summary>
public sealed class MembershipClaimTests
{
    private static readonly Membership Current = new([MemberOf("n1", 1, MemberRole.Voter), MemberOf("n2", 2, MemberRole.Voter)]);

    /// <summary>The receiver has <see cref="Current"/> at index 10. The sender does not know its own membership to be committed.</summary>
    [Theory]
    [InlineData("removed", "n3", 3, MemberRole.Voter, 5, 10, true)]
    [InlineData("removed while joining", "n3", 3, MemberRole.Joiner, 5, 10, true)]
    [InlineData("replaced", "n2", 9, MemberRole.Voter, 5, 10, true)]
    [InlineData("removed, with a change that was never committed", "n3", 3, MemberRole.Voter, 15, 20, true)]
    [InlineData("a member with an old log", "n2", 2, MemberRole.Voter, 5, 10, false)]
    [InlineData("its removal is not committed", "n3", 3, MemberRole.Voter, 5, 9, false)]
    [InlineData("added after the receiver's log ends", "n3", 3, MemberRole.Voter, 21, 20, false)]
    [InlineData("wiped, and its return was never committed", "n2", 9, MemberRole.Joiner, 15, 20, false)]
    public void Only_a_committed_later_membership_refutes_a_claim(
        string sender, string name, ulong disk, MemberRole role, ulong index, ulong committed, bool isRefuted)
    {
        Member member = MemberOf(name, disk, role);
        MembershipClaim claim = MembershipClaim.Of("c", member.Id, new(new LogIndex(index), new Membership([member])), isCommitted: false)!;
        var last = new LogIndex(20);
        var receiver = new ReplicaStatus(
            Role.Follower, new Term(1), null, new LogIndex(committed), last, last, 0, [], Current, new LogIndex(10), false);

        Assert.Equal((sender, isRefuted), (sender, claim.IsRefutedBy(receiver)));
    }

    [Fact]
    public void A_retired_peer_is_listed_only_while_it_keeps_calling()
    {
        var peers = new RetiredPeers(NullLogger.Instance);
        Member old = MemberOf("n3", 3, MemberRole.Voter);
        var address = new NodeEndpoints(new Uri("http://old:2"), new Uri("http://old:1"));
        const long Later = RetiredPeers.ReportAfterMs;

        peers.Note(old.Id, address, 0);
        Assert.Empty(peers.List(Current, Later));

        peers.Note(old.Id, address, Later);
        Assert.Equal("old", Assert.Single(peers.List(Current, Later)).Host);
        Assert.Empty(peers.List(Current.With(old), Later));
        Assert.Empty(peers.List(Current, Later + RetiredPeers.ForgetAfterMs + 1));
    }

    private static Member MemberOf(string name, ulong disk, MemberRole role) => new(new NodeId(name, disk), role, "host", 1, 2);
}
