using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Connections;

/// <summary>
/// Keeps a burst of TLS handshakes out of the thread pool's queue. Requests on established connections would wait for all of them,
/// time out, and be retried on new connections, which sustains the overload.
/// </summary>
internal static class HandshakeQueue
{
    /// <summary>Limits the handshakes in the pool's queue. A slot is never held during I/O, so a slow client delays no other.</summary>
    private static readonly SemaphoreSlim Slots = new(Environment.ProcessorCount);

    /// <summary>Serves TLS. The key exchange of a client that disconnects while it waits is skipped.</summary>
    public static void UseQueuedTls(this ListenOptions listen, NodeTls tls) => listen.UseHttps(new TlsHandshakeCallbackOptions
    {
        // Kestrel calls this when the ClientHello has arrived, and runs the key exchange as its continuation.
        OnConnection = async context =>
        {
            using var abandoned =
                CancellationTokenSource.CreateLinkedTokenSource(context.Connection.ConnectionClosed, context.CancellationToken);
            await WaitForTurnAsync(Slots, abandoned.Token);
            return tls.CreateClientOptions();
        },
    });

    public static async Task WaitForTurnAsync(SemaphoreSlim slots, CancellationToken cancellationToken)
    {
        await slots.WaitAsync(cancellationToken);
        await Task.Yield();
        slots.Release();
    }
}
