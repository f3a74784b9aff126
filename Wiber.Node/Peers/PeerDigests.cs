namespace Wiber.Node.Peers;

/// <summary>The body of <c>POST /raft/v1/digests</c>: a digest that the node is to take if it is at this log index.</summary>
internal sealed record PeerDigestsRequest(ulong Index, uint Turn);

/// <summary>The response to <c>POST /raft/v1/digests</c>.</summary>
/// <param name="Version">The <see cref="Broker.StateMachine.StateDigest.Version"/>.</param>
/// <param name="Disk">The number of the node's data folder. A node of another cluster may have taken over the address.</param>
/// <param name="Digests">The recent digests, and the requested one.</param>
internal sealed record PeerDigests(int Version, ulong Disk, IReadOnlyList<PeerDigest> Digests)
{
    /// <summary>Whether a majority has outvoted the node.</summary>
    public bool IsDiverged { get; init; }

    /// <summary>Whether another node can rebuild from it: it is healthy, has all messages, and its state is confirmed.</summary>
    public bool IsGoodCopy { get; init; }
}

/// <summary>The comparable part of a <see cref="Broker.StateMachine.StateDigest"/>.</summary>
internal readonly record struct PeerDigest(ulong Index, uint Turn, long Hash);
