namespace Wiber.Node.Raft;

/// <summary>A Raft term: the logical clock of elections. Term 0 is before the first election.</summary>
public readonly record struct Term(ulong Value) : IComparable<Term>
{
    /// <summary>The term before any election.</summary>
    public static readonly Term Zero = new(0);

    /// <summary>The term that a new candidacy uses.</summary>
    public Term Next => new(checked(Value + 1));

    public static bool operator <(Term left, Term right) => left.Value < right.Value;

    public static bool operator >(Term left, Term right) => left.Value > right.Value;

    public static bool operator <=(Term left, Term right) => left.Value <= right.Value;

    public static bool operator >=(Term left, Term right) => left.Value >= right.Value;

    public int CompareTo(Term other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}

/// <summary>
/// Where a term begins in the log. A list of these gives the term of every entry in a few bytes per leader change.
/// </summary>
public readonly record struct TermStart(Term Term, LogIndex FirstIndex);

/// <summary>
/// What a node must never forget, not even in a crash: its term and whom it voted for in it (Raft figure 2, persistent state).
/// </summary>
public readonly record struct HardState(Term Term, NodeId? VotedFor);

/// <summary>What a node finds on its disk when it starts (Raft figure 2, "persistent state on all servers").</summary>
public sealed record PersistentState
{
    /// <summary>Of a node that starts for the first time.</summary>
    public static readonly PersistentState Empty = new();

    /// <summary>Term and vote.</summary>
    public HardState HardState { get; init; }

    /// <summary>The last entry that was removed by retention, or by a snapshot that was taken over.</summary>
    public LogLink Previous { get; init; } = LogLink.Start;

    /// <summary>
    /// The last entry of the log, equal to <see cref="Previous"/> when the log is empty; the next one is chained to it.
    /// </summary>
    public LogLink Last { get; init; } = LogLink.Start;

    /// <summary>Where terms begin, in order; empty when the log is empty.</summary>
    public IReadOnlyList<TermStart> Terms { get; init; } = [];

    /// <summary>
    /// The membership in force at <see cref="Previous"/>, unless the log is whole, and every one that the log holds, in order.
    /// </summary>
    public IReadOnlyList<PlacedMembership> Memberships { get; init; } = [];

    /// <summary>
    /// The last entry, if the log was restored from a backup and belongs to no cluster yet; then <see cref="Memberships"/> is
    /// empty whatever the log holds, and the node may found one behind it.
    /// </summary>
    public LogIndex RestoredTo { get; init; }

    /// <summary>A snapshot that is being received, or that waits for the log to reach it.</summary>
    public ReceivedSnapshot? Snapshot { get; init; }

    /// <summary>The known terms of the entries up to <see cref="Previous"/>.</summary>
    internal TermHistory RemovedTerms { get; init; } = TermHistory.Empty;
}
