using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Client;

namespace Wiber.Tui.Demo;

/// <summary>
/// Publishes with several producers at once, each sending its next message when the one before is acknowledged, and has
/// something happen in the middle.
/// </summary>
internal sealed class DemoPublisher(WiberClient client, string topic, FailoverWatch failover)
{
    public const int ProducerCount = 8;
    public const int MessagesPerProducer = 125;
    public const int MessageCount = ProducerCount * MessagesPerProducer;

    /// <summary>From here on messages wait for what happens half way, so that some are always sent after it.</summary>
    private const int HeldBackFrom = MessagesPerProducer * 3 / 4;

    private readonly ConcurrentQueue<AcknowledgedMessage> _acknowledged = new();
    private readonly TaskCompletionSource _isHalfDone = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _isInterfered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _count;

    public IReadOnlyCollection<AcknowledgedMessage> Acknowledged => _acknowledged;

    /// <summary>Publishes everything; returns when all is acknowledged.</summary>
    /// <param name="halfWay">Called once half of the messages are acknowledged, while the producers go on.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="WiberApiException">A message was not acknowledged in time.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> halfWay, CancellationToken cancellationToken)
    {
        // If one part fails, none of the others may go on behind the caller's back.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task> parts = Enumerable.Range(0, ProducerCount).Select(producer => ProduceAsync(producer, stop.Token)).ToList();
        parts.Add(InterfereAsync(halfWay, stop.Token));
        await foreach (Task part in Task.WhenEach(parts))
        {
            if (!part.IsCompletedSuccessfully)
            {
                await stop.CancelAsync();
                await Task.WhenAll(parts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await part;
            }
        }
    }

    private async Task InterfereAsync(Func<CancellationToken, Task> halfWay, CancellationToken cancellationToken)
    {
        await _isHalfDone.Task.WaitAsync(cancellationToken);
        await halfWay(cancellationToken);
        _isInterfered.SetResult();
    }

    private async Task ProduceAsync(int producer, CancellationToken cancellationToken)
    {
        for (int sequence = 0; sequence < MessagesPerProducer; sequence++)
        {
            if (sequence == HeldBackFrom)
            {
                await _isInterfered.Task.WaitAsync(cancellationToken);
            }

            string id = $"producer-{producer}-message-{sequence}";
            string payload = $"message {sequence} of producer {producer}";
            long sendingBegan = Stopwatch.GetTimestamp();
            PublishAnswer answer = await client.PublishAsync(
                topic,
                OutgoingMessage.Text(payload) with { Id = id, Sender = $"producer-{producer}" },
                cancellationToken: cancellationToken);
            failover.Acknowledged(sendingBegan);
            _acknowledged.Enqueue(new AcknowledgedMessage(producer, sequence, id, payload, answer.Offset!.Value));
            if (Interlocked.Increment(ref _count) == MessageCount / 2)
            {
                _isHalfDone.SetResult();
            }
        }
    }
}

/// <summary>A message as it was sent, and the place it was acknowledged at.</summary>
/// <param name="Producer">Who sent it.</param>
/// <param name="Sequence">The producer's number of it; each producer waits for an acknowledgement before the next.</param>
/// <param name="Id">The id it was sent with.</param>
/// <param name="Payload">The payload it was sent with.</param>
/// <param name="Offset">The offset that was acknowledged.</param>
internal sealed record AcknowledgedMessage(int Producer, int Sequence, string Id, string Payload, long Offset);

/// <summary>
/// Measures a failover: from just before the signal until a message is acknowledged whose sending began when the process was
/// certainly gone. Safe for concurrent use.
/// </summary>
internal sealed class FailoverWatch
{
    private readonly Lock _lock = new();
    private long _killBegan;
    private long _killEnded = long.MaxValue;
    private long? _firstAcknowledged;

    /// <summary>The time it took; null if no such message was acknowledged.</summary>
    public TimeSpan? Elapsed
    {
        get
        {
            lock (_lock)
            {
                return _firstAcknowledged is { } first ? Stopwatch.GetElapsedTime(_killBegan, first) : null;
            }
        }
    }

    /// <summary>Runs a kill.</summary>
    public async Task KillAsync(Func<Task> kill)
    {
        lock (_lock)
        {
            _killBegan = Stopwatch.GetTimestamp();
        }

        await kill();
        lock (_lock)
        {
            _killEnded = Stopwatch.GetTimestamp();
        }
    }

    /// <summary>Notes that a message is acknowledged now.</summary>
    /// <param name="sendingBegan">When its sending began.</param>
    public void Acknowledged(long sendingBegan)
    {
        long now = Stopwatch.GetTimestamp();
        lock (_lock)
        {
            if (sendingBegan >= _killEnded && (_firstAcknowledged is null || now < _firstAcknowledged))
            {
                _firstAcknowledged = now;
            }
        }
    }
}
