using System.Diagnostics;
using Wiber.Platform.Measuring;

namespace Wiber.Admin.Measuring;

/// <summary>
/// Generates publish load from concurrent producers, at maximum speed or at a fixed rate, and measures latency. At a fixed
/// rate, a publish that starts late because all producers are busy is measured from its scheduled time, which avoids
/// coordinated omission (Gil Tene).
/// </summary>
/// <param name="options">The load options.</param>
/// <param name="publish">
/// A function that publishes the messages starting at a zero-based number, and returns whether they were acknowledged. An
/// exception stops the run.
/// </param>
internal sealed class LoadGenerator(LoadOptions options, Func<long, CancellationToken, Task<bool>> publish)
{
    private long _start;
    private long _next;
    private long _acknowledged;
    private long _failed;
    private TimeSpan? _elapsed;

    /// <summary>Gets the latencies of the acknowledged messages.</summary>
    public LatencyHistogram Latencies { get; } = new();

    /// <summary>Gets the number of messages acknowledged so far.</summary>
    public long AcknowledgedCount => Interlocked.Read(ref _acknowledged);

    /// <summary>Gets the number of messages that were not acknowledged.</summary>
    public long FailedCount => Interlocked.Read(ref _failed);

    /// <summary>Gets the time from the start until now, or until the last publish completed.</summary>
    public TimeSpan Elapsed => _elapsed ?? Stopwatch.GetElapsedTime(_start);

    /// <summary>Runs the load, and completes when every publish has finished. Call it only once.</summary>
    /// <exception cref="OperationCanceledException">The run was canceled. The measurements so far remain available.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        // Who fails stops the others: a load with a producer missing is not the one that was asked for.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _start = Stopwatch.GetTimestamp();
        using var pacer = new Pacer(_start);
        try
        {
            await Task.WhenAll(Enumerable.Range(0, options.Producers).Select(_ => ProduceAsync(pacer, stop)))
                .ConfigureAwait(false);
        }
        finally
        {
            _elapsed = Stopwatch.GetElapsedTime(_start);
        }
    }

    private async Task ProduceAsync(Pacer pacer, CancellationTokenSource stop)
    {
        // A publish that ends at once must not keep the other producers from their start.
        await Task.Yield();
        try
        {
            while (TakeNumber() is { } number)
            {
                long began = await WaitForTurnAsync(pacer, number, stop.Token).ConfigureAwait(false);
                bool isAcknowledged = await publish(number, stop.Token).ConfigureAwait(false);
                Count(isAcknowledged, began);
            }
        }
        catch
        {
            await stop.CancelAsync().ConfigureAwait(false);
            throw;
        }
    }

    private long? TakeNumber()
    {
        if (Stopwatch.GetElapsedTime(_start) >= options.Duration)
        {
            return null;
        }

        int count = options.MessagesPerPublish;
        long number = Interlocked.Add(ref _next, count) - count;
        bool isTooMany = number >= options.CountMax;
        bool isTooLate = DueAfter(number) >= options.Duration;
        return isTooMany || isTooLate ? null : number;
    }

    private TimeSpan? DueAfter(long number) =>
        options.MessagesPerSecond is { } rate ? TimeSpan.FromSeconds(number / rate) : null;

    /// <summary>Waits until a publish is due.</summary>
    /// <returns>The time from which it counts: when it was due if it is late, and not the timer's own lateness.</returns>
    private async ValueTask<long> WaitForTurnAsync(Pacer pacer, long number, CancellationToken cancellationToken)
    {
        if (DueAfter(number) is not { } due)
        {
            return Stopwatch.GetTimestamp();
        }

        if (due <= Stopwatch.GetElapsedTime(_start))
        {
            return _start + (long)(due.TotalSeconds * Stopwatch.Frequency);
        }

        await pacer.WaitAsync(due, cancellationToken).ConfigureAwait(false);
        return Stopwatch.GetTimestamp();
    }

    private void Count(bool isAcknowledged, long began)
    {
        if (!isAcknowledged)
        {
            Interlocked.Add(ref _failed, options.MessagesPerPublish);
            return;
        }

        Latencies.Record(Stopwatch.GetElapsedTime(began), options.MessagesPerPublish);
        Interlocked.Add(ref _acknowledged, options.MessagesPerPublish);
    }
}

/// <summary>Specifies the load that a <see cref="LoadGenerator"/> produces.</summary>
internal sealed record LoadOptions
{
    /// <summary>Gets the number of producers, each with one publish in flight. The default is 1.</summary>
    public int Producers { get; init; } = 1;

    /// <summary>Gets the number of messages per publish. The default is 1.</summary>
    public int MessagesPerPublish { get; init; } = 1;

    /// <summary>Gets the total rate in messages per second, or null to publish as fast as acknowledgements arrive.</summary>
    public double? MessagesPerSecond { get; init; }

    /// <summary>Gets the number of messages to publish, rounded up to whole publishes, or null for no limit.</summary>
    public long? CountMax { get; init; }

    /// <summary>Gets the time after which no new publish starts, or null for no limit.</summary>
    public TimeSpan? Duration { get; init; }
}
