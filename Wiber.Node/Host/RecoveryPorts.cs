using Wiber.Client.Configuration;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>The I/O of a recovery, whether the node's files are open or closed.</summary>
/// <param name="Disk">The claimed folder.</param>
/// <param name="Ask">Sends requests to the other nodes.</param>
/// <param name="Nodes">The nodes of cluster.toml, whose disks and roles it does not specify.</param>
/// <param name="CalendarMs">Dates the repairs.</param>
/// <param name="Logger">The node's log.</param>
internal sealed record RecoveryPorts(OwnedDisk Disk, AskPeers Ask, Func<IEnumerable<NodeConfig>> Nodes, Func<long> CalendarMs, ILogger Logger)
{
    /// <summary>The members that the process knew before it closed its files.</summary>
    public Membership LastMembers { get; init; } = Membership.Unknown;

    public RecoveryParts CreateParts(LogStoreOptions options) => new(Disk, options, Ask, new RepairHistory(Disk, CalendarMs), Logger)
    {
        Contacts = () => LastMembers.Members.Concat(
            Nodes().Select(each => new Member(new NodeId(each.Id), MemberRole.Voter, each.Host, each.Port, each.PeerPort))),
    };
}
