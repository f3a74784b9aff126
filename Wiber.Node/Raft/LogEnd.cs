namespace Wiber.Node.Raft;

/// <summary>The last entry of a log, ordered as elections compare logs (Raft §5.4.1).</summary>
internal readonly record struct LogEnd(Term Term, LogIndex Index) : IComparable<LogEnd>
{
    /// <summary>Past the end of every log.</summary>
    public static readonly LogEnd Unknown = OfTerm(new Term(ulong.MaxValue));

    public static bool operator <(LogEnd left, LogEnd right) => left.CompareTo(right) < 0;

    public static bool operator >(LogEnd left, LogEnd right) => left.CompareTo(right) > 0;

    public static bool operator <=(LogEnd left, LogEnd right) => left.CompareTo(right) <= 0;

    public static bool operator >=(LogEnd left, LogEnd right) => left.CompareTo(right) >= 0;

    public static LogEnd Of(LogLink link) => new(link.Term, link.Index);

    /// <summary>Past every entry of a term, and before every entry of the next one.</summary>
    public static LogEnd OfTerm(Term term) => new(term, LogIndex.MaxValue);

    public static LogEnd Min(LogEnd left, LogEnd right) => left < right ? left : right;

    public static LogEnd Max(LogEnd left, LogEnd right) => left > right ? left : right;

    public int CompareTo(LogEnd other) => (Term, Index).CompareTo((other.Term, other.Index));
}

/// <summary>Restricts the votes of a node whose disk may have lost entries or votes. It also applies to its vote for itself.</summary>
/// <param name="End">The candidate's log must reach this end.</param>
/// <param name="Term">The node may already have voted in every term up to this one.</param>
internal readonly record struct VoteLimit(LogEnd End, Term Term);
