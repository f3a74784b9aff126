using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Admin.Measuring;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Platform.Measuring;

namespace Wiber.Benchmarks.Workloads;

/// <summary>J: the time from the start of a publish until a consumer's handler has the message, at a fixed rate.</summary>
internal sealed class HandlerLatencyWorkload(int payloadBytes, double messagesPerSecond, TimeSpan duration, TimeSpan jitTimeout) : IWorkload
{
    /// <summary>Enough that a slow acknowledgement does not delay the next publish.</summary>
    private const int Producers = 256;

    private static readonly TimeSpan DeliveryTimeout = TimeSpan.FromSeconds(30);

    public string Letter => "J";

    public string Title => "from publish to handler, at a fixed rate";

    public int PayloadBytes => payloadBytes;

    public TimeSpan? WarmUp { get; init; }

    /// <summary>Runs between the warm-up and the measurement, so that the warm-up cannot hide its aftereffects.</summary>
    public Func<Task> BeforeMeasuring { get; init; } = () => Task.CompletedTask;

    public async Task<Measurement> RunAsync(IBenchmarkCluster cluster, IBenchmarkTopic topic, CancellationToken cancellationToken)
    {
        byte[] template = Payload.Create(payloadBytes);
        var started = new ConcurrentDictionary<long, long>();
        var latencies = new LatencyHistogram();
        var handled = new NumberSet();
        long first = 0;
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task consuming = ((IConsumedTopic)topic).ConsumeAsync(Handle, stop.Token);
        try
        {
            // The warm-up includes the time that the consumer needs to join.
            await JitWarmUp.RepeatAsync(() => MeasureAsync(WarmUp ?? duration / 4), jitTimeout);
            await BeforeMeasuring();
            latencies.Clear();
            return await MeasureAsync(duration);
        }
        finally
        {
            await stop.CancelAsync();
            await consuming;
        }

        void Handle(ReadOnlyMemory<byte> payload)
        {
            long number = Payload.TryReadNumber(payload.Span)!.Value;
            if (started.TryRemove(number, out long start))
            {
                latencies.Record(Stopwatch.GetElapsedTime(start));
                handled.Add(number);
            }
        }

        async Task<Measurement> MeasureAsync(TimeSpan time)
        {
            var acknowledged = new NumberSet();
            var load = new LoadGenerator(
                new LoadOptions { Producers = Producers, MessagesPerSecond = messagesPerSecond, Duration = time },
                async (number, token) =>
                {
                    started[first + number] = Stopwatch.GetTimestamp();
                    bool isAcknowledged = await topic.PublishAsync(Payload.Copy(template, first + number), token);
                    acknowledged.Add(first + number, isAcknowledged ? 1 : 0);
                    return isAcknowledged;
                });
            var meter = new UsageMeter(cluster.ServerPids);
            await load.RunAsync(cancellationToken);
            first += load.AcknowledgedCount + load.FailedCount;
            long end = Stopwatch.GetTimestamp();
            await Deadline.WaitUntilAsync(
                () => Task.FromResult(
                    acknowledged.CountMissingIn(handled) == 0 || consuming.IsCompleted || Stopwatch.GetElapsedTime(end) > DeliveryTimeout),
                "the handler",
                cancellationToken);
            return new Measurement
            {
                MessageCount = load.AcknowledgedCount,
                Duration = load.Elapsed,
                HasFixedRate = true,
                Latencies = latencies,
                Usage = meter.Read(),
                FailedCount = load.FailedCount,
                LostCount = acknowledged.CountMissingIn(handled),
            };
        }
    }
}
