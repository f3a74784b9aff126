namespace Wiber.Node.Raft;

/// <summary>The place of an entry in the replicated log. The first entry has index 1; index 0 is before the log.</summary>
public readonly record struct LogIndex(ulong Value) : IComparable<LogIndex>
{
    /// <summary>The place before the first entry.</summary>
    public static readonly LogIndex Zero = new(0);

    internal static readonly LogIndex MaxValue = new(ulong.MaxValue);

    public LogIndex Next => new(checked(Value + 1));

    public LogIndex Previous => new(checked(Value - 1));

    public static LogIndex operator +(LogIndex index, ulong count) => new(checked(index.Value + count));

    /// <summary>How many entries lie between two places.</summary>
    public static ulong operator -(LogIndex left, LogIndex right) => checked(left.Value - right.Value);

    public static bool operator <(LogIndex left, LogIndex right) => left.Value < right.Value;

    public static bool operator >(LogIndex left, LogIndex right) => left.Value > right.Value;

    public static bool operator <=(LogIndex left, LogIndex right) => left.Value <= right.Value;

    public static bool operator >=(LogIndex left, LogIndex right) => left.Value >= right.Value;

    public static LogIndex Min(LogIndex left, LogIndex right) => left < right ? left : right;

    public static LogIndex Max(LogIndex left, LogIndex right) => left > right ? left : right;

    public int CompareTo(LogIndex other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}

/// <summary>
/// The place in the log that the next entry follows: the last entry's index, term and header checksum, which is the next one's
/// chain.
/// </summary>
public readonly record struct LogLink(LogIndex Index, Term Term, uint Checksum)
{
    /// <summary>Before the first entry ever.</summary>
    public static readonly LogLink Start = new(LogIndex.Zero, Term.Zero, 0);

    public static LogLink To(LogRecordHeader header) => new(header.Index, header.Term, header.Checksum);

    public override string ToString() => $"entry {Index} of term {Term} with checksum {Checksum:x8}";
}
