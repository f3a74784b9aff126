using Wiber.Client.Services;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>Saves the <see cref="MemberMarker"/> of a service when the node is a member. Other nodes have no marker.</summary>
internal sealed class MarkerJob(MemberMarker? marker, NodeId self, Func<ReplicaStatus> status, ILogger logger) : IBackgroundTask
{
    private readonly RetryLog _saves = new("saving the member marker", logger);
    private bool _isSaved;

    public string Name => "marker";

    public bool KeepsFailing => _saves.KeepsFailing;

    /// <summary>Whether the node has been a member, but knows no cluster now. An operator can delete the marker at any time.</summary>
    public bool IsDataMissing() => marker is not null && status() is { Membership.IsUnknown: true, LastIndex.Value: 0 } && marker.Exists;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        // Before the commit, a crash can leave every log empty, and the bootstrap must be repeated.
        if (marker is null || (_isSaved && marker.Exists)
            || status() is not { IsMembershipCommitted: true } current || current.Membership.Find(self) is null)
        {
            return [];
        }

        try
        {
            if (!marker.MatchesData)
            {
                marker.Save();
            }

            _isSaved = true;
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
