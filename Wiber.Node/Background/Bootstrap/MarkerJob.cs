using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Files;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>Saves the host's <see cref="IMemberMarker"/> while the node is a member. A developer's cluster has no markers.</summary>
internal sealed class MarkerJob(IMemberMarker? marker, NodeId self, NodeAddresses addresses, Func<ReplicaStatus> status, ILogger logger)
    : IBackgroundTask
{
    private readonly RetryLog _saves = new("saving the member marker", logger);
    private Dictionary<string, Uri> _saved = [];

    public string Name => "marker";

    /// <summary>Until the first save, nothing protects the host.</summary>
    public int IntervalMs => marker is not null && _saved.Count == 0 && !KeepsFailing ? 100 : 1_000;

    public bool KeepsFailing => _saves.KeepsFailing;

    /// <summary>Whether the node has been a member, but knows no cluster now. An operator can delete the marker at any time.</summary>
    public bool IsDataMissing() => marker is not null && status() is { Membership.IsUnknown: true, LastIndex.Value: 0 } && marker.Exists;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        // Before the commit, a crash can leave every log empty, and the bootstrap must be repeated.
        if (marker is null || status() is not { IsMembershipCommitted: true } current || current.Membership.Find(self) is null)
        {
            return [];
        }

        Dictionary<string, Uri> members = current.Membership.Members.ToDictionary(member => member.Id.Value, addresses.PeerUri);
        if (members.SequenceEqual(_saved) && marker.Exists)
        {
            return [];
        }

        try
        {
            marker.Save(members);
            _saved = members;
            _saves.Record(null, nowMs);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // A fault of another disk must not stop the node.
            _saves.Record(exception, nowMs);
        }

        return [];
    }
}
