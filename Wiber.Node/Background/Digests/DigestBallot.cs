using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Digests;

/// <summary>One digest of this node, and the hashes that the voters have for the same index and turn.</summary>
internal sealed class DigestBallot(NodeId self, StateDigest digest)
{
    private readonly Dictionary<NodeId, long> _votes = new() { [self] = digest.Hash };

    public StateDigest Digest => digest;

    /// <summary>
    /// The voters that it takes to discard a node's data. Nodes that are already rebuilding do not lower it, and one node never
    /// outvotes another.
    /// </summary>
    public static int MajorityOf(Membership members) =>
        Math.Max(2, Quorum.Size(members.Members.Count(member => member.Role != MemberRole.Learner)));

    public void Add(NodeId voter, PeerDigests report)
    {
        foreach (PeerDigest other in report.Digests.Where(each => each.Index == digest.Index.Value && each.Turn == digest.Turn))
        {
            _votes[voter] = other.Hash;
        }
    }

    /// <param name="members">The current members.</param>
    /// <param name="abstains">Whether a voter's digests do not count.</param>
    /// <param name="isConnected">Whether a voter can be expected to respond.</param>
    public BallotResult Count(Membership members, Func<NodeId, bool> abstains, Func<NodeId, bool> isConnected)
    {
        NodeId[] voters = [.. members.Voters.Where(voter => !abstains(voter))];
        long[] hashes = [.. voters.Where(_votes.ContainsKey).Select(voter => _votes[voter])];
        int agreeing = hashes.Count(hash => hash == digest.Hash);
        int quorum = Quorum.Size(members.Voters.Count);
        if (agreeing >= quorum)
        {
            return BallotResult.Confirmed;
        }

        if (agreeing < hashes.Length)
        {
            return hashes.CountBy(hash => hash).Any(same => same.Value >= MajorityOf(members))
                ? BallotResult.Outvoted
                : BallotResult.Disputed;
        }

        // Retention must continue during a rolling upgrade, so abstentions complete a quorum once no further vote can arrive.
        int abstaining = members.Voters.Count - voters.Length;
        return agreeing + abstaining >= quorum && voters.Where(isConnected).All(_votes.ContainsKey)
            ? BallotResult.Confirmed
            : BallotResult.Open;
    }
}

internal enum BallotResult
{
    /// <summary>Too few voters have a comparable digest.</summary>
    Open,

    Confirmed,

    /// <summary>A voter differs, and no hash has a majority so far.</summary>
    Disputed,

    /// <summary>A majority agrees on another hash.</summary>
    Outvoted,
}
