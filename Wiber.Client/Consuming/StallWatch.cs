namespace Wiber.Client.Consuming;

/// <summary>
/// Calls <see cref="GroupConsumerOptions.OnStall"/> when one of a consumer's loops keeps failing, and when all have recovered. It
/// needs no timer, because a call fails when it makes no progress. Thread-safe.
/// </summary>
internal sealed class StallWatch(GroupConsumerOptions options, TimeProvider time, CancellationToken stopping)
{
    private readonly Dictionary<object, long> _failingSince = [];
    private readonly HashSet<object> _stalled = [];

    /// <summary>Records a failed call.</summary>
    /// <param name="loop">Identifies the loop.</param>
    /// <param name="sentAt">The <see cref="TimeProvider"/> timestamp at which the call began.</param>
    /// <param name="action">What the loop does, such as "fetch from orders/0".</param>
    /// <param name="cause">Why the call failed.</param>
    public void NoteFailure(object loop, long sentAt, string action, string cause)
    {
        lock (_failingSince)
        {
            _failingSince.TryAdd(loop, sentAt);
            TimeSpan elapsed = time.GetElapsedTime(_failingSince[loop]);
            if (elapsed >= options.SessionTimeout / 2 && _stalled.Add(loop) && _stalled.Count == 1)
            {
                options.OnStall?.Invoke(
                    $"the consumer is stalled: it has been unable to {action} for {elapsed.TotalSeconds:0} s, "
                    + $"and keeps retrying: {cause}");
            }
        }
    }

    /// <summary>Records that a loop has succeeded or ended.</summary>
    public void Clear(object loop)
    {
        lock (_failingSince)
        {
            if (_failingSince.Remove(loop) && _stalled.Remove(loop) && _stalled.Count == 0 && !stopping.IsCancellationRequested)
            {
                options.OnStall?.Invoke(null);
            }
        }
    }
}
