using System.Runtime.CompilerServices;

namespace Wiber.Client.Consuming.Queues;

/// <summary>Tracks the delivered jobs of a worker that acknowledges manually. Thread-safe.</summary>
internal sealed class ManualAcknowledgements
{
    // By reference, because after a restore or a redelivery the same position can belong to another lease.
    private readonly ConditionalWeakTable<Message, RunningJob> _delivered = [];
    private readonly HashSet<RunningJob> _processed = [];

    public void Track(RunningJob running) => _delivered.AddOrUpdate(running.Job.Message, running);

    /// <exception cref="WiberApiException">The message is not a job of this worker.</exception>
    public RunningJob Find(Message message) => _delivered.TryGetValue(message, out RunningJob? running)
        ? running
        : throw new WiberApiException(
            "not_owner",
            null,
            $"cannot acknowledge job {JobNames.Of(message)}: it was already reported as failed, "
            + "or this consumer did not deliver it; pass the same Message object that this consumer returned");

    /// <summary>Includes a job in the next <see cref="TakeProcessed"/>, unless it already has a result.</summary>
    public void MarkProcessed(RunningJob running)
    {
        lock (_processed)
        {
            if (!running.IsSettled)
            {
                _processed.Add(running);
            }
        }
    }

    /// <summary>Returns true if the job had no result yet, in which case the caller must report one.</summary>
    public bool TrySettle(RunningJob running)
    {
        lock (_processed)
        {
            _processed.Remove(running);
            bool wasOpen = !running.IsSettled;
            running.IsSettled = true;
            return wasOpen;
        }
    }

    /// <summary>Prevents a failed job from being acknowledged.</summary>
    public void Forget(RunningJob running)
    {
        TrySettle(running);
        _delivered.Remove(running.Job.Message);
    }

    /// <summary>Returns the processed jobs, which the caller must acknowledge.</summary>
    public RunningJob[] TakeProcessed()
    {
        lock (_processed)
        {
            return [.. _processed.ToArray().Where(TrySettle)];
        }
    }
}
