using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Transactions;

/// <summary>
/// Measures how long transactions are open, on the node's monotonic clock. Followers measure too, so that an election does not
/// restart a timeout. Not thread-safe.
/// </summary>
internal sealed class TransactionTimeouts
{
    private Dictionary<LogIndex, long> _firstSeenMs = [];

    /// <summary>Whether no transaction was open at the last call of <see cref="FindDue"/>.</summary>
    public bool IsIdle => _firstSeenMs.Count == 0;

    /// <summary>The commands that abort the transactions that have timed out, or that hold back too many keys.</summary>
    public List<AbortTransaction> FindDue(TransactionTable table, long nowMs, long heldKeysMax = TransactionLimits.HeldKeysMax)
    {
        TransactionDescription[] open = table.DescribeOpen();
        _firstSeenMs = open.ToDictionary(each => each.BeganAt, each => _firstSeenMs.GetValueOrDefault(each.BeganAt, nowMs));
        LogIndex? holder = table.FindKeyHolder(heldKeysMax)?.BeganAt;
        return
        [
            .. open.Where(each => nowMs - _firstSeenMs[each.BeganAt] >= each.TimeoutMs || each.BeganAt == holder)
                .Select(each => new AbortTransaction(each.Id, each.BeganAt)),
        ];
    }
}
