using System.Diagnostics;

namespace Wiber.Benchmarks.Jobs;

/// <summary>
/// Starts jobs one by one, drains them, times single jobs, and then has every caller await its results. bullmq.cjs does the same.
/// </summary>
internal sealed class JobLoad(IJobClient client, int jobs, Func<Task<JobWork>>? countWork, CancellationToken cancellationToken)
{
    /// <summary>The number of callers, and of handlers that run at once.</summary>
    public const int Parallel = 32;

    public const string Starts = "starts/s";

    private const int JobsPerSample = 40;

    private static readonly TimeSpan SamplePause = TimeSpan.FromMilliseconds(5);

    private readonly Dictionary<string, double> _figures = [];
    private readonly Dictionary<string, double> _costs = [];

    /// <summary>Runs the load twice, each time on a new queue. The first pass warms up the client and the servers.</summary>
    public static async Task<Dictionary<string, double>> MeasureAsync(
        Func<string, IJobClient> open, int jobs, Func<Task<JobWork>>? countWork, CancellationToken cancellationToken)
    {
        Dictionary<string, double> figures = [];
        foreach (string queue in new[] { "warm", "timed" })
        {
            await using IJobClient client = open(queue);
            figures = await new JobLoad(client, jobs, countWork, cancellationToken).RunAsync().WaitAsync(cancellationToken);
        }

        return figures;
    }

    private async Task<Dictionary<string, double>> RunAsync()
    {
        await client.DeclareAsync();
        await TimeAsync(Starts, "start", jobs, () => RepeatAsync(jobs, _ => client.StartAsync()));
        await TimeAsync("drained jobs/s", "drained job", jobs, DrainAsync);
        await SampleAsync();
        if (client.CanAwait)
        {
            int count = Math.Max(jobs / 4, 1);
            await TimeAsync("awaited results/s", "result", count, () => RepeatAsync(count, CallAsync));
        }

        return _figures.Concat(_costs).ToDictionary();
    }

    private async Task TimeAsync(string figure, string unit, int count, Func<Task> work)
    {
        JobWork? before = countWork is null ? null : await countWork();
        long start = Stopwatch.GetTimestamp();
        await work();
        _figures[figure] = count / Stopwatch.GetElapsedTime(start).TotalSeconds;
        if (before is not null && await countWork!() is var after)
        {
            _costs[$"requests per {unit}"] = (after.Requests - before.Requests) / (double)count;
            _costs[$"log entries per {unit}"] = (after.Entries - before.Entries) / (double)count;
            _costs[$"CPU µs per {unit}, nodes"] = (after.NodeSeconds - before.NodeSeconds) * 1e6 / count;
            _costs[$"CPU µs per {unit}, client"] = (after.ClientSeconds - before.ClientSeconds) * 1e6 / count;
        }
    }

    private Task RepeatAsync(int count, Func<int, Task> call)
    {
        int next = 0;
        return Task.WhenAll(Enumerable.Range(0, Parallel).Select(_ => client.RunCallerAsync(async () =>
        {
            for (int number; (number = Interlocked.Increment(ref next)) <= count && !cancellationToken.IsCancellationRequested;)
            {
                await call(number);
            }
        })));
    }

    /// <summary>Ends when the server has recorded the last job as finished.</summary>
    private async Task DrainAsync()
    {
        Task handled = JobHandlers.Expect(jobs);
        await client.StartWorkerAsync();
        await handled;
        while (!await client.IsDrainedAsync(jobs))
        {
            await Task.Delay(SamplePause, cancellationToken);
        }
    }

    private async Task SampleAsync()
    {
        int count = Math.Max(jobs / JobsPerSample, 1);
        (double[] handlerMs, double[] resultMs) = (new double[count], new double[count]);
        for (int i = 0; i < count; i++)
        {
            await Task.Delay(SamplePause, cancellationToken);
            long start = Stopwatch.GetTimestamp();
            await CallAsync(i);
            resultMs[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            handlerMs[i] = Stopwatch.GetElapsedTime(start, JobHandlers.LastEntered).TotalMilliseconds;
        }

        foreach ((string end, double[] times) in new[] { ("handler", handlerMs), ("result", resultMs) })
        {
            Array.Sort(times);
            _figures[$"to the {end}, p50 ms"] = times[count / 2];
            _figures[$"to the {end}, p99 ms"] = times[count * 99 / 100];
        }
    }

    private async Task CallAsync(int number)
    {
        int result = await client.CallAsync(number);
        if (result != 2 * number)
        {
            throw new InvalidOperationException($"the job {number} returned {result}");
        }
    }
}

/// <summary>The callers and the worker of one queue.</summary>
internal interface IJobClient : IAsyncDisposable
{
    /// <summary>False if <see cref="CallAsync"/> has to poll.</summary>
    public bool CanAwait => true;

    public Task DeclareAsync();

    /// <summary>Starts a job that runs <see cref="JobHandlers.Count"/>.</summary>
    public Task StartAsync();

    /// <summary>Starts a job that runs <see cref="JobHandlers.Twice"/>, and returns its result.</summary>
    public Task<int> CallAsync(int number);

    public Task StartWorkerAsync();

    public Task<bool> IsDrainedAsync(int count);

    public Task RunCallerAsync(Func<Task> caller) => Task.Run(caller);
}

/// <summary>What Wiber's nodes and this process have done so far. A frame of a publish connection counts as a request.</summary>
internal sealed record JobWork(long Requests, long Entries, double NodeSeconds, double ClientSeconds);

/// <summary>The handlers of all systems. They are static and public, because Hangfire stores the name of a method.</summary>
public static class JobHandlers
{
    private static int s_left;
    private static TaskCompletionSource s_handled = new();

    internal static long LastEntered { get; private set; }

    /// <summary>An empty job.</summary>
    public static void Count()
    {
        if (Interlocked.Decrement(ref s_left) == 0)
        {
            s_handled.SetResult();
        }
    }

    /// <summary>A job with a result.</summary>
    public static int Twice(int number)
    {
        LastEntered = Stopwatch.GetTimestamp();
        return 2 * number;
    }

    /// <summary>Returns a task that completes after this many calls of <see cref="Count"/>.</summary>
    internal static Task Expect(int count)
    {
        (s_left, s_handled) = (count, new(TaskCreationOptions.RunContinuationsAsynchronously));
        return s_handled.Task;
    }
}
