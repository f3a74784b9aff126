using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Transactions;

/// <summary>
/// Measures how long transactions are open, on the node's monotonic clock. Followers measure too, so that an election does not
/// restart a timeout. Not thread-safe.
/// </summary>
internal sealed class TransactionTimeouts
{
    private Dictionary<LogIndex, long> _firstSeenMs = [];

    /// <summary>When the oldest transaction of the last <see cref="FindDue"/> was first seen; null if none was open.</summary>
    public long? OldestSeenMs => _firstSeenMs.Values.Min(seenMs => (long?)seenMs);

    /// <summary>The commands that abort the transactions that have timed out, or that hold back too many keys.</summary>
    public List<AbortTransaction> FindDue(TransactionTable table, ElapsedTime now, long heldKeysMax = TransactionLimits.HeldKeysMax)
    {
        TransactionDescription[] open = table.DescribeOpen();
        _firstSeenMs = open.ToDictionary(each => each.BeganAt, each => _firstSeenMs.GetValueOrDefault(each.BeganAt, now.Ms));
        LogIndex? holder = table.FindKeyHolder(heldKeysMax)?.BeganAt;
        return
        [
            .. open.Where(each => now.Ms - _firstSeenMs[each.BeganAt] >= each.TimeoutMs || each.BeganAt == holder)
                .Select(each => new AbortTransaction(each.Id, each.BeganAt)),
        ];
    }
}
