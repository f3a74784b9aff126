using Wiber.Node.Broker;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Jobs;

/// <summary>On the leader, aborts the transactions that <see cref="TransactionTimeouts"/> finds.</summary>
internal sealed class TransactionWatch(MessageBroker broker, ReplicaLoop loop, ILogger logger, Action<Exception> onFatal)
    : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(1);

    private readonly TransactionTimeouts _timeouts = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _run = Task.CompletedTask;
    private long _oldestSeenMs = long.MaxValue;

    /// <summary>How long this node has seen the oldest open transaction; zero if there is none.</summary>
    public TimeSpan OldestAge => TimeSpan.FromMilliseconds(Math.Max(0, Environment.TickCount64 - Volatile.Read(ref _oldestSeenMs)));

    public void Start() => _run = Task.Run(RunAsync);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _run;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        using var timer = new PeriodicTimer(IdleInterval);
        try
        {
            while (await timer.WaitForNextTickAsync(_stop.Token))
            {
                List<AbortTransaction> due = _timeouts.FindDue(broker.Transactions, Environment.TickCount64);
                Volatile.Write(ref _oldestSeenMs, _timeouts.OldestSeenMs ?? long.MaxValue);
                timer.Period = _timeouts.OldestSeenMs is null ? IdleInterval : Interval;
                if (due.Count > 0 && loop.Status.Role == Role.Leader)
                {
                    await Task.WhenAll(due.Select(AbortAsync));
                }
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The node stops.
        }
        catch (InvariantException exception)
        {
            onFatal(exception);
        }
    }

    /// <summary>If the proposal fails, the transaction is due again at the next tick.</summary>
    private async Task AbortAsync(AbortTransaction abort)
    {
        var pending = new PendingProposal(Proposal.Of(EntryKind.Command, abort.Encode()));
        if (loop.TryPropose(pending)
            && (await pending.Task.AsTask().WaitAsync(_stop.Token)).Outcome?.Transaction?.Status == TransactionStatus.Done)
        {
            logger.LogInformation(
                "TRANSACTION -> aborted the transaction of {Id}: it timed out, or held back too many keys of compacted topics",
                abort.Id);
        }
    }
}
