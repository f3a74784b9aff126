namespace Wiber.Client.Api;

/// <summary>Represents a Raft message between two nodes, or a run of similar messages, as recorded by one of them.</summary>
public sealed record PeerMessage
{
    /// <summary>Gets the sequence number of the record on the node, starting at 1.</summary>
    public required long Sequence { get; init; }

    /// <summary>Gets the time on the node's synchronized clock; for a run, the time of the last message.</summary>
    public required DateTimeOffset Time { get; init; }

    /// <summary>Gets the ID of the sender.</summary>
    public required string From { get; init; }

    /// <summary>Gets the ID of the receiver.</summary>
    public required string To { get; init; }

    /// <summary>
    /// Gets the message type: <c>append_entries</c> (a heartbeat if it has no entries), <c>pre_vote</c>, <c>request_vote</c>,
    /// <c>timeout_now</c>, <c>read_index</c> or <c>install_snapshot</c>. Responses add the suffix <c>_reply</c>;
    /// <c>timeout_now</c> has none.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>Gets the term in the message.</summary>
    public required long Term { get; init; }

    /// <summary>Gets the last log index that the message carries, requests or confirms, or null if it has none.</summary>
    public long? Index { get; init; }

    /// <summary>
    /// Gets a value indicating whether a response to <c>append_entries</c> or a vote request is positive, or null for other
    /// messages.
    /// </summary>
    public bool? Success { get; init; }

    /// <summary>Gets the number of log entries; for a run, the total.</summary>
    public int Entries { get; init; }

    /// <summary>
    /// Gets the outcome: <c>sent</c>, <c>received</c>, <c>dropped</c> (the node is isolated from the peer) or <c>failed</c> (no
    /// connection).
    /// </summary>
    public required string Outcome { get; init; }

    /// <summary>Gets the number of similar messages that this record represents.</summary>
    public required int Count { get; init; }
}

/// <summary>Represents the recorded Raft messages between a node and its peers.</summary>
public sealed record PeerMessageList
{
    /// <summary>Gets the ID of the node that recorded the messages.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the messages in recording order.</summary>
    public required IReadOnlyList<PeerMessage> Messages { get; init; }

    /// <summary>Gets the position to pass in the next request.</summary>
    public required long Next { get; init; }

    /// <summary>
    /// Gets the number of records that were overwritten between the requested position and the first one returned.
    /// </summary>
    public required long Lost { get; init; }

    /// <summary>Gets the time since which the node has recorded without a gap.</summary>
    public required DateTimeOffset RecordingSince { get; init; }
}
