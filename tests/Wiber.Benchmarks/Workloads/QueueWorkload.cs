using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Workloads;

/// <summary>H and I: workers take stored jobs from a queue of one partition. The first third is a warm-up.</summary>
internal sealed record QueueWorkload : IWorkload
{
    public const string Backlog = "backlog";
    public const string OneWorker = "one worker";

    /// <summary>The backlog of H, as a multiple of the measured jobs.</summary>
    public const int BacklogFactor = 5;

    private const int OutstandingMax = 4096;

    private static readonly TimeSpan SlowJob = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    public required string Letter { get; init; }

    public required string Title { get; init; }

    public string? Variant { get; private init; }

    public int PayloadBytes => Payload.NumberBytes;

    private long Jobs { get; init; }

    /// <summary>The jobs that are still waiting when the measurement ends.</summary>
    private long Waiting { get; init; }

    private int Workers { get; init; } = 1;

    private int Parallel { get; init; } = 1;

    private TimeSpan JobTime { get; init; }

    /// <summary>Creates H, without and with a backlog, and I, with eight workers and with one.</summary>
    public static IWorkload[] Create(long emptyJobs, TimeSpan duration)
    {
        var empty = new QueueWorkload { Letter = "H", Title = "empty jobs through a queue", Jobs = emptyJobs, Parallel = 256 };
        var slow = new QueueWorkload
        {
            Letter = "I",
            Title = "eight workers share one partition, jobs of 100 ms",
            Jobs = Math.Max(2, (long)(duration / SlowJob)),
            JobTime = SlowJob,
        };
        return
        [
            empty,
            empty with { Variant = Backlog, Waiting = BacklogFactor * emptyJobs },
            slow with { Workers = 8, Jobs = 8 * slow.Jobs },
            slow with { Variant = OneWorker },
        ];
    }

    public async Task<Measurement> RunAsync(IBenchmarkCluster cluster, IBenchmarkTopic topic, CancellationToken cancellationToken)
    {
        long warmUp = Jobs / 2;
        long total = warmUp + Jobs + Waiting;
        var stored = new PublishQueue(OutstandingMax, total, Timeout);
        await topic.FillAsync(stored, PayloadBytes, cancellationToken);
        if (stored.Acknowledged.Count != total)
        {
            throw new InvalidOperationException($"only {stored.Acknowledged.Count} of {total} jobs were stored");
        }

        var queue = (IJobQueue)topic;
        var finished = new NumberSet();
        var warmedUp = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var ended = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        stop.CancelAfter(Timeout);
        IReadOnlyList<int> pids = cluster.ServerPids;
        Task[] workers = [.. Enumerable.Range(0, Workers).Select(_ => queue.WorkAsync(Parallel, HandleAsync, stop.Token))];

        await Task.WhenAny([warmedUp.Task, .. workers]);
        var meter = new UsageMeter(pids);
        await Task.WhenAny([ended.Task, .. workers]);
        ServerUsage usage = meter.Read();
        await stop.CancelAsync();
        await Task.WhenAll(workers);
        cancellationToken.ThrowIfCancellationRequested();
        if (!ended.Task.IsCompleted)
        {
            throw new TimeoutException($"only {finished.Count} of {warmUp + Jobs} jobs finished");
        }

        // Every finished job must have been acknowledged, and no other.
        long waiting = await queue.CountWaitingAsync(cancellationToken);
        return new Measurement
        {
            MessageCount = Jobs,
            StoredCount = total,
            Duration = Stopwatch.GetElapsedTime(await warmedUp.Task, await ended.Task),
            Usage = usage,
            FailedCount = Math.Max(0, waiting - (total - finished.Count)),
            LostCount = Math.Max(0, total - finished.Count - waiting),
        };

        async Task HandleAsync(ReadOnlyMemory<byte> payload)
        {
            await Task.Delay(JobTime, cancellationToken);
            finished.Add(Payload.TryReadNumber(payload.Span)!.Value);
            long count = finished.Count;
            if (count >= warmUp && !warmedUp.Task.IsCompleted)
            {
                warmedUp.TrySetResult(Stopwatch.GetTimestamp());
            }

            if (count >= warmUp + Jobs)
            {
                ended.TrySetResult(Stopwatch.GetTimestamp());
            }
        }
    }
}
