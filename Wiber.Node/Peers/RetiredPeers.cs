using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>The retired members that keep calling this node. Usually no configuration lists them, so only their peers can name them.</summary>
internal sealed class RetiredPeers(ILogger logger)
{
    /// <summary>A node that is stopped right after its removal is not worth a report.</summary>
    public const int ReportAfterMs = 3_000;

    public const int ForgetAfterMs = 10_000;

    private readonly Lock _gate = new();
    private readonly List<Contact> _contacts = [];

    public void Note(NodeId id, NodeEndpoints address, long nowMs)
    {
        lock (_gate)
        {
            _contacts.RemoveAll(each => nowMs - each.LastMs > ForgetAfterMs);
            int known = _contacts.FindIndex(each => each.Id == id);
            if (known >= 0)
            {
                _contacts[known] = _contacts[known] with { Address = address, LastMs = nowMs };
            }
            else if (_contacts.Count < Membership.MembersMax)
            {
                _contacts.Add(new Contact(id, address, nowMs, nowMs));
                logger.LogWarning("rejected {Peer} at {Address}: it was removed or replaced", id, address.Peers.Authority);
            }
        }
    }

    public ClusterMember[] List(Membership members, long nowMs)
    {
        lock (_gate)
        {
            return
            [
                .. from each in _contacts
                   where each.LastMs - each.FirstMs >= ReportAfterMs && nowMs - each.LastMs <= ForgetAfterMs
                   where members.Find(each.Id) is null
                   select new ClusterMember
                   {
                       Id = each.Id.Value,
                       Disk = DiskText.Of(each.Id.Disk),
                       Role = "retired",
                       Host = each.Address.Peers.Host,
                       Port = each.Address.Clients?.Port ?? 0,
                       PeerPort = each.Address.Peers.Port,
                       Url = each.Address.Clients,
                   },
            ];
        }
    }

    private sealed record Contact(NodeId Id, NodeEndpoints Address, long FirstMs, long LastMs);
}
