using Wiber.Node.Raft;

namespace Wiber.Node.Peers;

/// <summary>A message between this node and another, or several alike, as <see cref="PeerMessageLog"/> keeps it.</summary>
internal readonly record struct PeerMessageRecord
{
    /// <summary>Counts this node's records from 1 on.</summary>
    public long Sequence { get; init; }

    /// <summary>Microseconds since 1970 on the synchronized clock; of several messages, when the last came or went.</summary>
    public required long TimeUs { get; init; }

    public required string From { get; init; }

    public required string To { get; init; }

    /// <summary>See <see cref="PeerMessageKind"/>.</summary>
    public required string Kind { get; init; }

    public required ulong Term { get; init; }

    /// <summary>The log index that it speaks of; nothing if it speaks of none.</summary>
    public required ulong? Index { get; init; }

    /// <summary>Log entries in it; of several messages, in all of them.</summary>
    public int Entries { get; init; }

    /// <summary>Of an answer, whether it says yes.</summary>
    public bool? Success { get; init; }

    /// <summary>See <see cref="PeerMessageOutcome"/>.</summary>
    public required string Outcome { get; init; }

    /// <summary>How many messages alike it stands for.</summary>
    public int Count { get; init; } = 1;

    public PeerMessageRecord()
    {
    }
}

/// <summary>The names of the messages between nodes, as the API shows them.</summary>
internal static class PeerMessageKind
{
    public const string Replication = "append_entries";
    public const string ReplicationReply = "append_entries_reply";

    public static string Of(RaftMessage message) => message switch
    {
        AppendEntries or Heartbeat => Replication,
        AppendEntriesReply or HeartbeatReply => ReplicationReply,
        RequestVote { IsPreVote: true } => "pre_vote",
        RequestVote => "request_vote",
        RequestVoteReply { IsPreVote: true } => "pre_vote_reply",
        RequestVoteReply => "request_vote_reply",
        TimeoutNow => "timeout_now",
        ReadIndex => "read_index",
        ReadIndexReply => "read_index_reply",
        InstallSnapshot => "install_snapshot",
        InstallSnapshotReply => "install_snapshot_reply",
        _ => throw new InvariantException($"internal error: no name for {message.GetType().Name}"),
    };

    /// <summary>The last log index that a message carries, asks for or confirms.</summary>
    public static ulong? IndexOf(RaftMessage message) => message switch
    {
        AppendEntries append => append.PreviousIndex.Value + (ulong)append.Entries.Count,
        AppendEntriesReply reply => reply.Index.Value,
        RequestVote vote => vote.LastLogIndex.Value,
        ReadIndexReply reply => reply.Index.Value,
        InstallSnapshot snapshot => snapshot.Chunk.StateIndex.Value,
        _ => null,
    };

    /// <summary>Of an answer, whether it says yes.</summary>
    public static bool? SuccessOf(RaftMessage message) => message switch
    {
        AppendEntriesReply reply => reply.IsSuccess,
        RequestVoteReply reply => reply.IsGranted,
        _ => null,
    };
}

/// <summary>What became of a message at this node.</summary>
internal static class PeerMessageOutcome
{
    /// <summary>Written to the connection.</summary>
    public const string Sent = "sent";

    /// <summary>Taken.</summary>
    public const string Received = "received";

    /// <summary>Not sent or not taken, because this node is cut off from the other.</summary>
    public const string Dropped = "dropped";

    /// <summary>Not sent: there is no connection, or too much waits for it.</summary>
    public const string Failed = "failed";
}
