namespace Wiber.Benchmarks.Systems;

/// <summary>A topic whose messages workers can share as jobs, acknowledging each one after its handler has returned.</summary>
internal interface IJobQueue
{
    /// <summary>Runs a worker on a new connection until <paramref name="stop"/>, then sends its last acknowledgements.</summary>
    /// <param name="parallel">The number of jobs that the worker may run at once.</param>
    /// <param name="handle">Runs a job.</param>
    /// <param name="stop">Stops the worker gracefully.</param>
    public Task WorkAsync(int parallel, Func<ReadOnlyMemory<byte>, Task> handle, CancellationToken stop);

    /// <summary>Returns the number of jobs that the servers still hold as unacknowledged. No worker may be running.</summary>
    public Task<long> CountWaitingAsync(CancellationToken cancellationToken);
}
