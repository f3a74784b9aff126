using System.Globalization;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Peers;

/// <summary>
/// A node's view of its own membership, which it sends with every peer request. It lets the receiver distinguish a retired member
/// from one that was added after the receiver's log ends. See "Retired members" in docs/internals/architecture.md.
/// </summary>
/// <param name="Cluster">The cluster's name.</param>
/// <param name="Id">The node's name and disk.</param>
/// <param name="Index">The newest membership entry in its log.</param>
/// <param name="WasAdmitted">Whether its log proves that this disk has been in a committed membership.</param>
internal sealed record MembershipClaim(string Cluster, NodeId Id, LogIndex Index, bool WasAdmitted)
{
    /// <summary>Returns null for a node that has never received a membership.</summary>
    public static MembershipClaim? Of(string cluster, NodeId self, PlacedMembership own, bool isCommitted) => own.Membership.IsUnknown
        ? null
        : new(cluster, self, own.Index, own.Membership.Find(self) is { } member && Admits(member.Role == MemberRole.Voter, isCommitted));

    /// <summary>Derives <see cref="WasAdmitted"/> from an identity.</summary>
    public static bool ShowsAdmission(PeerIdentity node) => node.Members.Any(member => member.Id == node.Node && member.Disk == node.Disk
        && Admits(member.Role == RoleText.Of(MemberRole.Voter), node.IsMembershipCommitted));

    /// <summary>Returns null if the request has no valid claim.</summary>
    public static MembershipClaim? Read(IHeaderDictionary headers) =>
        headers[PeerProtocol.MembershipHeader].ToString().Split(' ') is [var cluster, var diskText, var indexText, var admitted, ..]
        && DiskText.TryParse(diskText, out ulong disk)
        && ulong.TryParse(indexText, NumberStyles.None, CultureInfo.InvariantCulture, out ulong index)
            ? new(cluster, new NodeId(headers[PeerProtocol.FromHeader].ToString(), disk), new LogIndex(index), admitted == "1")
            : null;

    public string ToHeader() =>
        string.Create(CultureInfo.InvariantCulture, $"{Cluster} {DiskText.Of(Id.Disk)} {Index.Value} {(WasAdmitted ? 1 : 0)}");

    /// <summary>Whether the receiver has a committed membership without the sender, which cannot be older than the sender's.</summary>
    public bool IsRefutedBy(ReplicaStatus receiver) => receiver.Excludes(Id) && Index <= receiver.CommitIndex
        && (WasAdmitted || receiver.Membership.FindName(Id.Value) is null);

    /// <summary>A node is promoted only after its admission is committed.</summary>
    private static bool Admits(bool isVoter, bool isCommitted) => isVoter || isCommitted;
}

/// <summary>Adds this node's current <see cref="MembershipClaim"/> to each request.</summary>
internal sealed class MembershipClaimHandler(Func<MembershipClaim?> claim, HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (claim() is { } own)
        {
            request.Headers.TryAddWithoutValidation(PeerProtocol.MembershipHeader, own.ToHeader());
        }

        return base.SendAsync(request, cancellationToken);
    }
}
