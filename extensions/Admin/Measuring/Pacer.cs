using System.Diagnostics;

namespace Wiber.Admin.Measuring;

/// <summary>
/// Releases waiters at their times, from a thread of its own. The timers of <see cref="Task.Delay(TimeSpan)"/> advance in steps
/// of 4 ms on many Linux hosts, so they would release a steady load in bursts. Thread-safe.
/// </summary>
internal sealed class Pacer : IDisposable
{
    private readonly PriorityQueue<TaskCompletionSource, TimeSpan> _waiters = new();
    private readonly long _start;
    private bool _isDisposed;

    /// <param name="start">The <see cref="Stopwatch"/> timestamp from which the times count.</param>
    public Pacer(long start)
    {
        _start = start;
        new Thread(Run) { IsBackground = true, Name = "Wiber pacer" }.Start();
    }

    public Task WaitAsync(TimeSpan due, CancellationToken cancellationToken)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_waiters)
        {
            _waiters.Enqueue(waiter, due);
            if (_waiters.Peek() == waiter)
            {
                Monitor.Pulse(_waiters);
            }
        }

        return waiter.Task.WaitAsync(cancellationToken);
    }

    public void Dispose()
    {
        lock (_waiters)
        {
            _isDisposed = true;
            Monitor.Pulse(_waiters);
        }
    }

    private void Run()
    {
        lock (_waiters)
        {
            while (!_isDisposed)
            {
                if (!_waiters.TryPeek(out _, out TimeSpan due))
                {
                    Monitor.Wait(_waiters);
                }
                else if ((due - Stopwatch.GetElapsedTime(_start)).TotalMilliseconds is > 0 and var earlyMs)
                {
                    Monitor.Wait(_waiters, (int)Math.Min(Math.Ceiling(earlyMs), int.MaxValue));
                }
                else
                {
                    _waiters.Dequeue().SetResult();
                }
            }
        }
    }
}
