namespace Wiber.Node.Background;

/// <summary>Starts a job's next round early. A signal during a round is kept, and several count as one. Thread-safe.</summary>
#pragma warning disable CA1001 // Signals can arrive after shutdown, and a SemaphoreSlim without a wait handle owns no resources.
internal sealed class JobSignal
#pragma warning restore CA1001
{
    private readonly SemaphoreSlim _semaphore = new(0);
    private int _isSet;

    /// <summary>For a scheduler that has no waiting thread.</summary>
    public event Action? Signaled;

    /// <summary>Returns a callback that passes a response to the job, and then wakes it.</summary>
    public Action<T> SetAfter<T>(Action<T> onResponse) => onResponse + (_ => Set());

    public void Set()
    {
        Signaled?.Invoke();
        if (Interlocked.Exchange(ref _isSet, 1) == 0)
        {
            _semaphore.Release();
        }
    }

    public void Wait(int timeoutMs, CancellationToken cancellationToken)
    {
        _semaphore.Wait(timeoutMs, cancellationToken);
        Interlocked.Exchange(ref _isSet, 0);
    }

    public async Task WaitAsync(int timeoutMs, CancellationToken cancellationToken)
    {
        await _semaphore.WaitAsync(timeoutMs, cancellationToken);
        Interlocked.Exchange(ref _isSet, 0);
    }
}
