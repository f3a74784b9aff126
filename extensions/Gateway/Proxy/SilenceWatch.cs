using Wiber.Client;

namespace Wiber.Gateway.Proxy;

/// <summary>A cancellation token that is also canceled when a node goes silent.</summary>
internal sealed class SilenceWatch : IAsyncDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly Task _watching;

    public SilenceWatch(WiberClient client, Uri node, CancellationToken cancellationToken)
    {
        _source = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _watching = WatchAsync(client, node);
    }

    public CancellationToken Token => _source.Token;

    public async ValueTask DisposeAsync()
    {
        await _source.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _source.Dispose();
    }

    private async Task WatchAsync(WiberClient client, Uri node)
    {
        await client.WaitUntilSilentAsync(node, Token);
        await _source.CancelAsync();
    }
}
