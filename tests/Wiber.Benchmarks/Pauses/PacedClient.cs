using System.Diagnostics;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Runs a step at most once per interval, and records when it succeeds.</summary>
internal sealed class PacedClient : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<long> _successes = [];
    private readonly Task _running;

    public PacedClient(ClientStep step, TimeSpan interval) => _running = Task.Run(() => RunAsync(step, interval));

    /// <summary>The <see cref="Stopwatch"/> timestamps so far.</summary>
    public long[] ListSuccesses()
    {
        lock (_successes)
        {
            return [.. _successes];
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync(ClientStep step, TimeSpan interval)
    {
        using var pace = new PeriodicTimer(interval);
        try
        {
            do
            {
                if (await step(_stop.Token))
                {
                    lock (_successes)
                    {
                        _successes.Add(Stopwatch.GetTimestamp());
                    }
                }
            }
            while (await pace.WaitForNextTickAsync(_stop.Token));
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The measurement has ended.
        }
    }
}
