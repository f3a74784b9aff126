using System.Text.Json.Serialization;

namespace Wiber.Client.Api;

/// <summary>Represents one node's step in an election, in discarding log entries or in catching up, with its reason.</summary>
public sealed record RaftEvent
{
    /// <summary>Gets the position in the node's record. It also increases across restarts of the node.</summary>
    public long Sequence { get; init; }

    /// <summary>Gets the time in Unix milliseconds, by the host's clock. An injected clock skew does not affect it.</summary>
    public long TimeMs { get; init; }

    /// <summary>Gets the ID of the node that took the step.</summary>
    public required string Node { get; init; }

    /// <summary>
    /// Gets the kind: the new role <c>pre_candidate</c>, <c>candidate</c>, <c>leader</c> or <c>follower</c>; <c>pre_vote</c>,
    /// <c>vote</c> or <c>refusal</c>; <c>discard</c>; <c>catch_up</c>, <c>snapshot</c> or <c>caught_up</c>.
    /// </summary>
    public required string Kind { get; init; }

    /// <summary>Gets the node's term after the step.</summary>
    public long Term { get; init; }

    /// <summary>Gets the leader that the node knows after the step, or null.</summary>
    public string? Leader { get; init; }

    /// <summary>Gets the other node: the candidate of a vote or refusal, the previous leader of a role change, or else the leader.</summary>
    public string? Peer { get; init; }

    /// <summary>Gets the step as text for people, such as <c>votes for n2 in term 3</c>.</summary>
    public required string Text { get; init; }

    /// <summary>Gets the reason as text for people.</summary>
    public required string Reason { get; init; }

    /// <summary>Gets how often the node took this step in succession. An isolated node repeats its pre-vote at every timeout.</summary>
    public int Count { get; init; } = 1;

    /// <summary>Gets the first log index that the node discards or lacks, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? FirstIndex { get; init; }

    /// <summary>Gets the last log index that the node discards, lacks or has caught up to, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? LastIndex { get; init; }

    /// <summary>Gets the first 100 entries of a <c>discard</c>, or null.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<DiscardedEntry>? Entries { get; init; }

    /// <summary>Returns the node, the step and the reason.</summary>
    public override string ToString() => $"{Node} {Text}: {Reason}";
}

/// <summary>
/// Represents an uncommitted log entry that a node has removed. Only the index and the term are known of an entry without messages,
/// and of one from before the node's last start.
/// </summary>
public sealed record DiscardedEntry
{
    /// <summary>Gets the log index.</summary>
    public long Index { get; init; }

    /// <summary>Gets the term of the leader that appended the entry.</summary>
    public long Term { get; init; }

    /// <summary>Gets the topic, or null if the caller may not describe it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Topic { get; init; }

    /// <summary>Gets the number of messages, or null if the caller may not describe the topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Messages { get; init; }

    /// <summary>Gets the ID that the sender gave the first message, or null if the caller may not read the topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Id { get; init; }

    /// <summary>Gets the first 60 characters of the first message, or null if it is binary or the caller may not read the topic.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Preview { get; init; }

    /// <summary>Returns the index and what is known of the messages.</summary>
    public override string ToString()
    {
        string more = Messages > 1 ? $" and {Messages - 1} more" : "";
        string content = Preview is null ? $"({Messages} {(Messages == 1 ? "message" : "messages")})" : $"\"{Preview}\"{more}";
        return Topic is null ? $"#{Index}" : $"#{Index} {Topic} {content}";
    }
}

/// <summary>Represents a part of one node's record of Raft events.</summary>
public sealed record RaftEventList
{
    /// <summary>Gets the node ID.</summary>
    public required string Node { get; init; }

    /// <summary>Gets the events, oldest first.</summary>
    public required IReadOnlyList<RaftEvent> Events { get; init; }

    /// <summary>Gets the position to pass in the next request.</summary>
    public required long Next { get; init; }
}

/// <summary>The values of <see cref="RaftEvent.Kind"/>.</summary>
internal static class RaftEventKinds
{
    public const string PreCandidate = "pre_candidate";
    public const string Candidate = "candidate";
    public const string Leader = "leader";
    public const string Follower = "follower";
    public const string PreVote = "pre_vote";
    public const string Vote = "vote";
    public const string Refusal = "refusal";
    public const string Discard = "discard";
    public const string CatchUp = "catch_up";
    public const string Snapshot = "snapshot";
    public const string CaughtUp = "caught_up";
}

/// <summary>The part of a <see cref="NodeStatus"/> that explains the node's next step in Raft.</summary>
/// <param name="IsPreCandidate">Whether a node with the role <c>candidate</c> has not raised its term yet.</param>
/// <param name="VotedFor">The node's vote in its term.</param>
/// <param name="Terms">The latest terms of the log, oldest first.</param>
/// <param name="TimerMs">The time on the election timer; on a leader, the time since its last successful quorum check.</param>
/// <param name="TimeoutMs">The value at which the timer expires.</param>
/// <param name="CatchUp"><c>entries</c> or <c>snapshot</c> while the node catches up.</param>
/// <param name="LastEvent">The sequence number of the latest <see cref="RaftEvent"/>.</param>
internal sealed record RaftState(
    bool IsPreCandidate, string? VotedFor, IReadOnlyList<LogTerm> Terms, long TimerMs, long TimeoutMs, string? CatchUp, long LastEvent);

/// <summary>A term and its first known entry.</summary>
internal sealed record LogTerm(long Term, long FirstIndex);
