using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Background.Consumers;

/// <summary>On the leader, aborts the transactions that <see cref="TransactionTimeouts"/> finds.</summary>
internal sealed class TransactionWatch(MessageBroker broker, Func<ReplicaStatus> status, ILogger logger) : IBackgroundTask
{
    private const int ActiveIntervalMs = 250;
    private const int IdleIntervalMs = 1_000;

    private readonly TransactionTimeouts _timeouts = new();
    private long _oldestSeenMs = long.MaxValue;

    public long HeldKeysMax { get; set; } = TransactionLimits.HeldKeysMax;

    public string Name => "transaction_timeouts";

    public int IntervalMs => _oldestSeenMs == long.MaxValue ? IdleIntervalMs : ActiveIntervalMs;

    /// <summary>How long this node has seen the oldest open transaction; zero if there is none. For any thread.</summary>
    public TimeSpan OldestAge(long nowMs) => TimeSpan.FromMilliseconds(Math.Max(0, nowMs - Volatile.Read(ref _oldestSeenMs)));

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        List<AbortTransaction> due = _timeouts.FindDue(broker.Transactions, new ElapsedTime(nowMs * 1_000), HeldKeysMax);
        Volatile.Write(ref _oldestSeenMs, _timeouts.OldestSeenMs ?? long.MaxValue);
        if (due.Count == 0 || status().Role != Role.Leader)
        {
            yield break;
        }

        // If a proposal fails, its transaction is due again in the next round.
        var batch = ProposalBatch.Of(due);
        yield return batch;
        foreach ((AbortTransaction abort, ProposalResult result) in due.Zip(batch.Results))
        {
            if (result.Outcome?.Transaction?.Status == TransactionStatus.Done)
            {
                logger.LogInformation(
                    "TRANSACTION -> aborted the transaction of {Id}: it timed out, or held back too many keys of compacted topics",
                    abort.Id);
            }
        }
    }
}
