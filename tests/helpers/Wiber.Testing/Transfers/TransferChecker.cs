using System.Globalization;

namespace Wiber.Testing.Transfers;

/// <summary>What a client learned about one attempt at a transfer.</summary>
public enum TransferOutcome
{
    /// <summary>It asked to commit, and got no result.</summary>
    Unknown,

    Committed,

    /// <summary>It aborted, or never asked to commit.</summary>
    Aborted,
}

/// <summary>One half of a transfer between two accounts, as a message.</summary>
/// <param name="Attempt">The transaction that wrote it.</param>
/// <param name="Worker">The worker.</param>
/// <param name="Order">The worker's input offset. Each order must be executed once.</param>
/// <param name="Amount">Negative for the debit, positive for the credit.</param>
public readonly record struct LedgerEntry(long Attempt, int Worker, long Order, long Amount)
{
    public static LedgerEntry Parse(string text)
    {
        long[] fields = [.. text.Split(' ').Select(field => long.Parse(field, CultureInfo.InvariantCulture))];
        return new LedgerEntry(fields[0], (int)fields[1], fields[2], fields[3]);
    }

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Attempt} {Worker} {Order} {Amount}");
}

/// <summary>Checks what a reader saw of a ledger against what the workers were told.</summary>
public static class TransferChecker
{
    /// <summary>Returns the anomalies.</summary>
    /// <param name="attempts">The outcome of each attempt.</param>
    /// <param name="offsets">Each worker's committed offset at the end.</param>
    /// <param name="ledger">Everything that the reader received, up to the end of all partitions.</param>
    public static IEnumerable<string> Check(
        IReadOnlyDictionary<long, TransferOutcome> attempts, IReadOnlyList<long> offsets, IReadOnlyCollection<LedgerEntry> ledger)
    {
        ILookup<long, LedgerEntry> byAttempt = ledger.ToLookup(entry => entry.Attempt);
        foreach (IGrouping<long, LedgerEntry> entries in byAttempt)
        {
            if (attempts.GetValueOrDefault(entries.Key, TransferOutcome.Aborted) == TransferOutcome.Aborted)
            {
                yield return $"aborted read: attempt {entries.Key}";
            }

            if (entries.Count() != 2 || entries.Sum(entry => entry.Amount) != 0)
            {
                yield return $"torn transaction: attempt {entries.Key} has {string.Join(", ", entries.Select(entry => entry.Amount))}";
            }
        }

        foreach (long attempt in attempts.Keys.Where(each => attempts[each] == TransferOutcome.Committed && !byAttempt.Contains(each)))
        {
            yield return $"lost commit: attempt {attempt}";
        }

        for (int worker = 0; worker < offsets.Count; worker++)
        {
            long[] orders = [.. byAttempt.Select(each => each.First()).Where(each => each.Worker == worker).Select(each => each.Order).Order()];
            if (!orders.SequenceEqual(Enumerable.Range(0, (int)offsets[worker]).Select(order => (long)order)))
            {
                yield return $"offsets and messages differ: worker {worker} is at {offsets[worker]}, with {orders.Length} transfers";
            }
        }
    }
}
