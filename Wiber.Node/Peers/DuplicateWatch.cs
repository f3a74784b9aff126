using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>
/// A copied data folder has the identity of its original. A peer keeps the process that is already connected, and rejects the other
/// one. That one must exit, or it would take the member's place during the next restart of either node.
/// </summary>
internal sealed class DuplicateWatch(PeerLiveness liveness)
{
    private (long First, long Last)? _rejected;

    /// <summary>Whether a new stream comes from another process than the open stream of the same member, which is still alive.</summary>
    public static bool IsDuplicate(PeerHello next, PeerHello open, TimeSpan silence, PeerLiveness liveness) =>
        silence < liveness.SilenceTimeout && (next.Process != open.Process || next.FromAddress.Peers != open.FromAddress.Peers);

    /// <summary>
    /// Whether the original has lost the race to a restarted peer. It has the configured address and the older process. The address
    /// alone would let a retired host displace a node that has moved, and the age alone a copy that was isolated.
    /// </summary>
    public static bool IsOriginal(PeerHello next, PeerHello open, Uri? configured) =>
        next.FromAddress.Peers == configured && open.FromAddress.Peers != configured
        && next.Process is not null && string.CompareOrdinal(next.Process, open.Process) < 0;

    public static string Describe(NodeId node, NodeEndpoints address) =>
        $"node {node} is already running at {address.Peers.Authority}, and a second process uses a copy of its data folder. "
        + "To clone a cluster, use wiber backup and wiber restore. To move a node, stop it before you copy its folder";

    /// <summary>Counts a rejection. Returns true once the rejections have outlasted any stream that a dead predecessor left open.</summary>
    public bool NoteRejected()
    {
        TimeProvider time = liveness.Time;
        long now = time.GetTimestamp();
        long first = _rejected is { } earlier && time.GetElapsedTime(earlier.Last, now) < liveness.SilenceTimeout ? earlier.First : now;
        _rejected = (first, now);
        return time.GetElapsedTime(first, now) > 2 * liveness.SilenceTimeout;
    }
}

/// <summary>Another process runs as this node.</summary>
internal sealed class DuplicateNodeException(string message) : Exception(message);
