using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Workloads;

/// <summary>D: reads stored messages with one consumer.</summary>
internal sealed class ReadBackWorkload(int payloadBytes, long messageCount, TimeSpan fillMax) : IWorkload
{
    private const int OutstandingMax = 4096;

    public string Letter => "D";

    public string Title => "one consumer reads stored messages";

    public int PayloadBytes => payloadBytes;

    public async Task<Measurement> RunAsync(
        IBenchmarkCluster cluster, IBenchmarkTopic topic, CancellationToken cancellationToken)
    {
        var queue = new PublishQueue(OutstandingMax, messageCount, fillMax);
        await topic.FillAsync(queue, payloadBytes, cancellationToken);
        var meter = new UsageMeter(cluster.ServerPids);
        long start = Stopwatch.GetTimestamp();
        long lost = await ReadBack.CountLostAsync(topic, queue.Acknowledged, cancellationToken);
        TimeSpan duration = Stopwatch.GetElapsedTime(start);
        ServerUsage usage = meter.Read();
        start = Stopwatch.GetTimestamp();
        long? counted = await topic.CountAllAsync(cancellationToken);
        return new Measurement
        {
            MessageCount = queue.Acknowledged.Count - lost,
            StoredCount = queue.Acknowledged.Count,
            Duration = duration,
            CountedBytesPerSecond = counted * payloadBytes / Stopwatch.GetElapsedTime(start).TotalSeconds,
            Usage = usage,
            FailedCount = queue.FailedCount,
            LostCount = lost,
        };
    }
}
