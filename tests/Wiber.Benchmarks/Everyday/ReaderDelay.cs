using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Platform.Measuring;

namespace Wiber.Benchmarks.Everyday;

/// <summary>Measures the median time, in milliseconds, from an acknowledgement until a waiting reader has the message.</summary>
/// <param name="payloadBytes">The size of a payload.</param>
/// <param name="duration">How long messages are published.</param>
internal sealed class ReaderDelay(int payloadBytes, TimeSpan duration)
{
    /// <summary>A reader can get a message before its producer gets the acknowledgement, and a ratio needs a denominator.</summary>
    private const double ShortestMs = 0.05;

    /// <summary>The next message would tell the followers that the previous one is committed, so the cluster idles between them.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    public Task<double> OfLeaderAsync(WiberCluster cluster, CancellationToken cancellationToken) =>
        MeasureAsync(cluster, readsLeader: true, cancellationToken);

    public Task<double> OfFollowerAsync(WiberCluster cluster, CancellationToken cancellationToken) =>
        MeasureAsync(cluster, readsLeader: false, cancellationToken);

    private static async Task<long> ReceiveAsync(IAsyncEnumerator<Message> messages)
    {
        await messages.MoveNextAsync();
        return Stopwatch.GetTimestamp();
    }

    private async Task<double> MeasureAsync(WiberCluster cluster, bool readsLeader, CancellationToken cancellationToken)
    {
        await using IBenchmarkTopic topic = await cluster.CreateTopicAsync(CaseSide.Topic, cancellationToken);
        string leader = (await cluster.FindLeaderAsync(cancellationToken)).Id;
        using var reader = new WiberClient([cluster.Config.Nodes.First(node => node.Id == leader == readsLeader).ClientUri]);
        IAsyncEnumerator<Message> messages = reader
            .ReceiveAsync(CaseSide.Topic, FetchStart.Earliest, cancellationToken: cancellationToken).GetAsyncEnumerator(cancellationToken);
        byte[] payload = Payload.Create(payloadBytes);
        var delays = new LatencyHistogram();
        foreach (TimeSpan time in (TimeSpan[])[duration / CaseSide.WarmUpDivisor, duration])
        {
            delays.Clear();
            long start = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(start) < time)
            {
                Task<long> received = ReceiveAsync(messages);
                await Task.Delay(Interval, cancellationToken);
                long acknowledged = await topic.PublishAsync(payload, cancellationToken)
                    ? Stopwatch.GetTimestamp()
                    : throw new InvalidOperationException("a message was not acknowledged");
                delays.Record(Stopwatch.GetElapsedTime(acknowledged, await received));
            }
        }

        // An enumerator cannot be disposed while it waits, as it does after a failure. The reader's disposal ends it then.
        await messages.DisposeAsync();
        return Math.Max(delays.Percentile(0.5).TotalMilliseconds, ShortestMs);
    }
}
