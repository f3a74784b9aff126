using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Limits;

namespace Wiber.Node.Api.Jobs;

/// <summary>
/// Runs the scans of requests one at a time, so that any number of them take at most one core from publishes. Every request that
/// counts, lists or searches with a <see cref="FailedJobScan"/> passes through it.
/// </summary>
internal sealed class JobScanGate(NodeLimits limits) : IDisposable
{
    private readonly SemaphoreSlim _turn = new(1);

    public async Task<T> RunAsync<T>(Caller caller, Func<T> scan, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            limits.RequireAnswerRoom(caller);

            // The read gate can continue on a thread that serves other requests.
            return await Task.Run(scan, cancellationToken);
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();
}
