using Wiber.Client.Configuration;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// Decides which node bootstraps a cluster, and what a node does that is not a member of one. The first node of cluster.toml
/// bootstraps only on the operator's request, because an empty node cannot tell a new cluster from one whose members are silent. It
/// also waits, indefinitely, until every other node has reported that it knows no members.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="self">This node.</param>
/// <param name="isRestored">This node's log was restored from a backup: a new cluster is founded with it, or none.</param>
internal sealed class FoundingRule(ClusterConfig cluster, NodeId self, bool isRestored = false)
{
    /// <inheritdoc cref="MarkerJob.IsDataMissing"/>
    public Func<bool> IsDataMissing { private get; init; } = () => false;

    /// <summary>Whether the operator has requested a new cluster. A restore is such a request too.</summary>
    public required Func<bool> IsRequested { private get; init; }

    /// <param name="own">The membership that this node has in its log, and where.</param>
    /// <param name="answers">The response from the address of each other node, by that node's name.</param>
    /// <param name="isOwnCommitted">Whether this node knows that its membership is committed.</param>
    public FoundingStep Decide(PlacedMembership own, IReadOnlyDictionary<string, PeerIdentity> answers, bool isOwnCommitted = false)
    {
        if (isRestored && own.Membership.IsUnknown)
        {
            return answers.FirstOrDefault(pair => pair.Value.Members.Count > 0 && IsOfThisCluster(pair.Key, pair.Value)) is { Key: { } other }
                ? new FoundingStep.Wait(
                    $"{self} was restored from a backup, but {other} already belongs to a cluster, and may have newer data: "
                    + $"back it up, stop it, and move its data folder away; see {RecoveryGuide.LostMajority}")
                : DecideFounding(answers);
        }

        PeerIdentity[] known = [.. answers.Where(pair => IsOfThisCluster(pair.Key, pair.Value)).Select(pair => pair.Value)];
        PeerIdentity? newest = known.Where(each => each.Members.Count > 0)
            .OrderBy(each => each.LeaderPeerUrl is not null)
            .ThenBy(each => each.MembershipIndex)
            .ThenBy(each => each.IsLeader)
            .LastOrDefault();

        // What is in this node's log alone may never have been committed: whoever follows a leader knows better, and to ask that
        // leader in vain does no harm.
        bool knowsBetter = newest is not null
            && (own.Membership.IsUnknown || newest.LeaderPeerUrl is not null || newest.MembershipIndex > own.Index.Value);
        if (knowsBetter)
        {
            return DecideByOthers(newest!, known, own.Membership, MembershipClaim.Of(cluster.Name, self, own, isOwnCommitted));
        }

        return own.Membership.Find(self) is not null ? FoundingStep.Settled.Instance
            : own.Membership.IsUnknown ? WaitForMissingData(known) ?? DecideFounding(answers)
            : NotMember();
    }

    private string DescribeClusters(Membership own, PeerIdentity other) =>
        $"two clusters are named {cluster.Name}: that of this node (members {string.Join(", ", own.Members.Select(each => each.Id.Value))}), "
        + $"and that of {other.Node} (members {string.Join(", ", other.Members.Select(each => each.Id))})";

    private FoundingStep DecideByOthers(PeerIdentity newest, PeerIdentity[] known, Membership own, MembershipClaim? claim)
    {
        // A node without a leader may predate a restore, and a follower that is catching up passes through old memberships.
        bool isFinal = claim is not null && newest is { IsMembershipCommitted: true, LeaderPeerUrl: not null }
            && (newest.IsLeader || newest.MembershipIndex >= claim.Index.Value);
        if (claim is { WasAdmitted: true } && newest.SharesNoDiskWith(own))
        {
            string reason = $"{DescribeClusters(own, newest)}; keep the data folder of {self}, and see {RecoveryGuide.TwoClusters}";

            // A node that has bootstrapped alone has replaced no member, and it is usually the one that must yield.
            bool isReplaced = isFinal && newest is not { MembershipIndex: 1, Members.Count: 1 };
            return isReplaced ? new FoundingStep.Retire(reason) : new FoundingStep.Wait(reason);
        }

        ClusterMember? member = newest.Members.FirstOrDefault(each => each.Id == self.Value);
        if (member is null)
        {
            return isFinal
                ? new FoundingStep.Retire($"{NotMember().Reason} --host HOST --port PORT; if it was removed on purpose, stop it")
                : NotMember();
        }

        if (member.Disk == DiskText.Of(self.Disk))
        {
            return FoundingStep.Settled.Instance;
        }

        if (claim is { WasAdmitted: true })
        {
            return isFinal
                ? new FoundingStep.Retire(
                    $"{self} was replaced by a node with another data folder; stop this node, or empty its data folder to rejoin")
                : new FoundingStep.Wait($"{newest.Node} lists {self} with another data folder; waiting for a leader to confirm that");
        }

        return known.FirstOrDefault(each => each.LeaderPeerUrl is not null)?.LeaderPeerUrl is { } leader
            ? new FoundingStep.Join(leader)
            : new FoundingStep.Wait($"{self} lost its data and will rejoin the cluster when the other nodes have elected a leader");
    }

    /// <summary>The data may be on a disk that is not mounted yet. A restore is the operator's decision to replace it.</summary>
    private FoundingStep.Wait? WaitForMissingData(PeerIdentity[] known) =>
        !known.Any(each => each.IsRestored)
        && (IsDataMissing() ? self.Value : Array.Find(known, each => each.IsDataMissing)?.Node) is { } id
            ? new FoundingStep.Wait(
                $"{id} has been a member, but its data folder is empty, so it can only rejoin a running cluster; mount its disk and "
                + "restart it, or run `wiber up --new-cluster` on its host to allow a new, empty cluster")
            : null;

    private FoundingStep DecideFounding(IReadOnlyDictionary<string, PeerIdentity> answers)
    {
        NodeConfig founder = cluster.Nodes[0];
        if (founder.Id != self.Value)
        {
            return new FoundingStep.Wait($"waiting for {founder.Id} to bootstrap the cluster");
        }

        if (!isRestored && !IsRequested())
        {
            return new FoundingStep.Wait(
                $"{self} belongs to no cluster, and waits for a member to contact it; to create a new cluster, run `wiber up` in the "
                + "admin directory, or `wiber up --new-cluster` on this host");
        }

        NodeConfig[] missing = [.. cluster.Nodes.Where(each => each.Id != self.Value && !answers.ContainsKey(each.Id))];
        if (missing.Length > 0)
        {
            return new FoundingStep.Wait(
                $"waiting for {string.Join(", ", missing.Select(each => each.Id))} to start for the first time");
        }

        string[] names = [.. cluster.Nodes.Select(each => each.Id)];
        foreach ((string name, PeerIdentity answer) in answers.Where(pair => names.Contains(pair.Key)))
        {
            if (!IsOfThisCluster(name, answer))
            {
                return new FoundingStep.Wait(
                    $"waiting for {name}: its address is in use by node {answer.Node} of cluster {answer.Cluster}");
            }

            if (answer.IsRestored)
            {
                return new FoundingStep.Wait(
                    $"{name} was restored from a backup, so it must be the first node in cluster.toml: list it first on all nodes");
            }

            if (!answer.Configured.ToHashSet().SetEquals(names))
            {
                return new FoundingStep.Wait(
                    $"the cluster.toml of {name} lists different nodes: {string.Join(", ", answer.Configured)}; "
                    + $"this node's file lists {string.Join(", ", names)}");
            }
        }

        return new FoundingStep.Found(new Membership(cluster.Nodes.Select(each => ToMember(each, answers))));
    }

    private FoundingStep.Wait NotMember() => new($"{self} is not a member of the cluster; to add it, run: wiber node add {self}");

    private bool IsOfThisCluster(string name, PeerIdentity answer) =>
        answer.Cluster == cluster.Name && answer.Node == name && DiskText.TryParse(answer.Disk, out _);

    private Member ToMember(NodeConfig node, IReadOnlyDictionary<string, PeerIdentity> answers)
    {
        ulong disk = self.Disk;
        if (node.Id != self.Value)
        {
            bool isRead = DiskText.TryParse(answers[node.Id].Disk, out disk);
            Invariant.Require(isRead);
        }

        return new Member(new NodeId(node.Id, disk), MemberRole.Voter, node.Host, node.Port, node.PeerPort);
    }
}

/// <summary>What a node that has no part in a group does next.</summary>
internal abstract record FoundingStep
{
    private FoundingStep()
    {
    }

    /// <summary>It belongs to a group; there is nothing to do.</summary>
    public sealed record Settled : FoundingStep
    {
        public static readonly Settled Instance = new();
    }

    /// <summary>Others have to do something first.</summary>
    /// <param name="Reason">What it waits for, for the log.</param>
    public sealed record Wait(string Reason) : FoundingStep;

    /// <summary>The node was removed or replaced, and must stop serving clients.</summary>
    /// <param name="Reason">The cause and the remedy, for the log.</param>
    public sealed record Retire(string Reason) : FoundingStep;

    /// <summary>It founds the group.</summary>
    /// <param name="Membership">The first members.</param>
    public sealed record Found(Membership Membership) : FoundingStep;

    /// <summary>It asks to be taken in again in the place of its lost self.</summary>
    /// <param name="Leader">The leader's peer address.</param>
    public sealed record Join(Uri Leader) : FoundingStep;
}
