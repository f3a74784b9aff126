using Wiber.Admin.Logs;
using Wiber.Client;
using Wiber.Client.Configuration;

namespace Wiber.Admin.Lifecycle;

/// <summary>
/// Confirms the stop of a node whose host does not refuse connections, as with Windows Firewall. It follows the node's log: a node
/// completes that response only when it shuts down, whereas a network failure truncates it.
/// </summary>
internal sealed class StopWitness : IDisposable
{
    private readonly CancellationTokenSource _disposed = new();
    private volatile bool _hasSeenStop;

    public bool HasSeenStop => _hasSeenStop;

    /// <summary>Opens the log. Call it before requesting the stop.</summary>
    public async Task StartAsync(WiberClient client, NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            LogStream log = await LogStream.OpenAsync(client, node, "tail=0&follow=true", cancellationToken).ConfigureAwait(false);
            _ = FollowAsync(log, _disposed.Token);
        }
        catch (WiberApiException)
        {
            // The stop request reports its own errors, and a refused connection can still confirm it.
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        _disposed.Dispose();
    }

    private async Task FollowAsync(LogStream log, CancellationToken cancellationToken)
    {
        try
        {
            while (!_hasSeenStop)
            {
                _hasSeenStop = await log.ReadAsync(cancellationToken).ConfigureAwait(false) is null;
            }
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException)
        {
            // A truncated response proves nothing.
        }
        finally
        {
            log.Dispose();
        }
    }
}
