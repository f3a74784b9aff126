using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Wiber.Node.Api.Limits;
using Wiber.Platform.Measuring;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Api.Connections;

/// <summary>Accepts the connections of clients for the web server, each a <see cref="ClientSocket"/>.</summary>
/// <param name="guard">
/// Closes those that would take files which the node needs itself, each before the next one is accepted: many may come at once.
/// </param>
/// <param name="memory">Where connections have their memory from.</param>
/// <param name="httpPort">The port on which requests may take the fast path.</param>
/// <param name="fastPath">The fast path; null to disable it.</param>
/// <param name="accounts">Marks the connections of other accounts, which each protocol then rejects; null to serve all accounts.</param>
internal sealed class ClientTransport(
    ConnectionGuard guard, IMemoryPoolFactory<byte> memory, int httpPort, IFastPath? fastPath, AccountRule? accounts) : IConnectionListenerFactory
{
    private const int WaitingConnectionsMax = 512;

    /// <summary>Busy clients that have a thread each; all others share those of the pool.</summary>
    private const int ThreadsMax = 128;

    /// <summary>When no connection can be accepted for now, such as for want of files.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly ResourceLimit _threads = new(ThreadsMax);

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        try
        {
            Socket socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            socket.Listen(WaitingConnectionsMax);
            bool isHttp = endpoint is IPEndPoint { Port: var port } && port == httpPort;
            return new(new Listener(this, socket, memory.Create(), isHttp ? fastPath : null));
        }
        catch (SocketException error) when (error.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(error.Message, error);
        }
    }

    private sealed class Listener(ClientTransport transport, Socket socket, MemoryPool<byte> pool, IFastPath? fastPath)
        : IConnectionListener
    {
        public EndPoint EndPoint { get; } = socket.LocalEndPoint!;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (true)
            {
                try
                {
                    // AcceptAsync would throw the ArgumentException below on a pool thread, which ends the process.
                    Socket accepted = OperatingSystem.IsMacOS() && socket.AddressFamily == AddressFamily.InterNetworkV6
                        ? await Task.Factory.StartNew(socket.Accept, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                        : await socket.AcceptAsync(cancellationToken);
                    if (transport.TryOpen(accepted, pool, fastPath) is { } connection)
                    {
                        return connection;
                    }
                }
                catch (Exception error) when (error is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted })
                {
                    return null;
                }
                catch (ArgumentException)
                {
                    // macOS returns no address for an IPv6 connection that was already reset (dotnet/runtime#121848).
                }
                catch (SocketException error)
                {
                    // Who called may have gone already, which needs no pause.
                    bool isOver = error.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted;
                    await Task.Delay(isOver ? TimeSpan.Zero : RetryDelay, cancellationToken);
                }
            }
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            socket.Dispose();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync()
        {
            socket.Dispose();
            pool.Dispose();
            return ValueTask.CompletedTask;
        }
    }

    private ClientSocket? TryOpen(Socket accepted, MemoryPool<byte> pool, IFastPath? fastPath)
    {
        try
        {
            if (guard.MayStay(accepted, isOfNode: false))
            {
                accepted.NoDelay = true;
                AccountRejection? rejection = accounts?.Check(accepted.RemoteEndPoint, accepted.LocalEndPoint);
                var connection = new ClientSocket(accepted, pool, _threads, rejection is null ? fastPath : null);
                connection.Features.Set(rejection);
                connection.Start();
                return connection;
            }
        }
        catch (SocketException)
        {
            // macOS rejects options for a connection that was already reset.
        }

        accepted.Close(timeout: 0);
        return null;
    }
}
