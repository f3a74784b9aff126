namespace Wiber.Client.Consuming;

/// <summary>
/// An asynchronous reader-writer lock over the attempts of a parallel consumer. An attempt takes one slot, or all of them to run alone.
/// </summary>
internal sealed class AttemptSlots(int count) : IDisposable
{
    private readonly SemaphoreSlim _slots = new(count);

    // Held while slots are collected, so that later attempts cannot starve one that needs all of them.
    private readonly SemaphoreSlim _turnstile = new(1);

    /// <summary>Waits until an attempt may start.</summary>
    /// <returns>The number of slots to pass to <see cref="Release"/>.</returns>
    /// <exception cref="OperationCanceledException">The wait was canceled; no slot is held.</exception>
    public async ValueTask<int> AcquireAsync(bool isAlone, CancellationToken cancellationToken)
    {
        await _turnstile.WaitAsync(cancellationToken).ConfigureAwait(false);
        int held = 0;
        try
        {
            for (; held < (isAlone ? count : 1); held++)
            {
                await _slots.WaitAsync(cancellationToken).ConfigureAwait(false);
            }

            cancellationToken.ThrowIfCancellationRequested();
            return held;
        }
        catch (OperationCanceledException)
        {
            Release(held);
            throw;
        }
        finally
        {
            _turnstile.Release();
        }
    }

    public void Release(int held)
    {
        if (held > 0)
        {
            _slots.Release(held);
        }
    }

    public void Dispose()
    {
        _slots.Dispose();
        _turnstile.Dispose();
    }
}
