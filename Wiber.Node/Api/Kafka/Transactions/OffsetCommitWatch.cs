using System.Collections.Concurrent;

namespace Wiber.Node.Api.Kafka.Transactions;

/// <summary>
/// Closes the connection of a producer that sends AddOffsetsToTxn and then no TxnOffsetCommit. librdkafka 2.10 and later waits
/// indefinitely there if its cached group coordinator has left the metadata, and looks for the new one only when another
/// connection changes its state (confluentinc/librdkafka#5511). Any other client just reconnects.
/// </summary>
internal sealed class OffsetCommitWatch
{
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<string, TaskCompletionSource> _expected = new();

    /// <summary>Call it before the response to AddOffsetsToTxn is sent.</summary>
    public void Expect(string id, KafkaCall call) => _ = WatchAsync(id, _expected[id] = new(), call.Close, call.Ended);

    /// <summary>The producer has sent its offsets, or has ended the transaction.</summary>
    public void Cancel(string id)
    {
        if (_expected.TryRemove(id, out TaskCompletionSource? arrival))
        {
            arrival.SetResult();
        }
    }

    private async Task WatchAsync(string id, TaskCompletionSource arrival, Action<string>? close, CancellationToken ended)
    {
        await arrival.Task.WaitAsync(CommitTimeout, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_expected.TryRemove(KeyValuePair.Create(id, arrival)) && !ended.IsCancellationRequested)
        {
            close?.Invoke(
                $"no TxnOffsetCommit followed AddOffsetsToTxn within {CommitTimeout.TotalSeconds} s; "
                + "reconnecting makes the producer look up its group coordinator again");
        }
    }
}
