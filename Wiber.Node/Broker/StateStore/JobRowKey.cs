namespace Wiber.Node.Broker.StateStore;

/// <summary>The key of an entry in the ordered table that holds the rows of jobs and their indexes.</summary>
/// <param name="Owner">The number of a queue's rows in one topic. It is never reused.</param>
/// <param name="Index">The list that the entry belongs to.</param>
/// <param name="Scope">Divides the list. A search stays within one scope.</param>
/// <param name="Order">Orders the entries of a scope.</param>
/// <param name="Tie">Orders those with the same <paramref name="Order"/>.</param>
internal readonly record struct JobRowKey(long Owner, int Index, long Scope, long Order, long Tie)
{
    /// <summary>The lowest key of the scope.</summary>
    public JobRowKey First => this with { Order = long.MinValue, Tie = 0 };

    /// <summary>The highest key of the scope.</summary>
    public JobRowKey Last => this with { Order = long.MaxValue, Tie = long.MaxValue };

    public JobRowKey Next => this with { Tie = Tie + 1 };

    public static int Compare(in JobRowKey x, in JobRowKey y) =>
        x.Owner != y.Owner ? x.Owner.CompareTo(y.Owner)
        : x.Index != y.Index ? x.Index.CompareTo(y.Index)
        : x.Scope != y.Scope ? x.Scope.CompareTo(y.Scope)
        : x.Order != y.Order ? x.Order.CompareTo(y.Order)
        : x.Tie.CompareTo(y.Tie);
}

/// <summary>An entry of the table of job rows. In a change, a null value removes it.</summary>
internal readonly record struct JobRowEntry(JobRowKey Key, byte[]? Value);

/// <summary>The changes to the table of job rows from one checkpoint to the next.</summary>
/// <param name="Entries">In the order of their keys.</param>
/// <param name="DroppedOwners">The owners whose entries are no longer read. The store deletes them at its own pace.</param>
internal sealed record JobRowDelta(IReadOnlyList<JobRowEntry> Entries, IReadOnlyList<long> DroppedOwners)
{
    public static JobRowDelta Empty { get; } = new([], []);
}
