using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Wiber.Platform.Measuring;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Peers;

/// <summary>
/// The peer port. Each connection has a thread that blocks on it and runs the replica loop for its messages. Kestrel would wake a
/// second thread for each message.
/// </summary>
internal sealed class PeerServer : IAsyncDisposable
{
    private const int WaitingConnectionsMax = 512;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<PeerConnection, Task> _connections = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly PeerServerOptions _options;
    private readonly ILogger _logger;
    private Socket[] _listeners = [];

    public PeerServer(PeerServerOptions options, ILogger logger)
    {
        _options = options;
        _logger = logger;
    }

    /// <summary>Listens.</summary>
    /// <exception cref="SocketException">The port is taken, or an address is not of this machine.</exception>
    public void Start()
    {
        var listeners = new List<Socket>();
        try
        {
            foreach (IPAddress address in _options.Addresses)
            {
                Socket listener = SocketTransportOptions.CreateDefaultBoundListenSocket(new IPEndPoint(address, _options.Port));
                listeners.Add(listener);
                listener.Listen(WaitingConnectionsMax);
            }
        }
        catch
        {
            listeners.ForEach(listener => listener.Dispose());
            throw;
        }

        _listeners = [.. listeners];
        foreach (Socket listener in _listeners)
        {
            new Thread(() => AcceptAll(listener)) { IsBackground = true, Name = "peers" }.Start();
        }
    }

    /// <summary>Ends all connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        foreach (Socket listener in _listeners)
        {
            listener.Dispose();
        }

        foreach (PeerConnection connection in _connections.Keys)
        {
            connection.Abort();
        }

        try
        {
            await Task.WhenAll(_connections.Values).WaitAsync(StopTime);
        }
        catch (TimeoutException)
        {
            // A request that reads from a hanging disk must not block the shutdown.
        }
    }

    private void AcceptAll(Socket listener)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                Serve(listener.Accept());
            }
            catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
            {
                // The node stops, who called has gone already, or there are no more files for now.
                _stop.Token.WaitHandle.WaitOne(RetryDelay);
            }
            catch (ArgumentException)
            {
                // macOS returns no address for an IPv6 connection that was already reset (dotnet/runtime#121848).
            }
            catch (OutOfMemoryException exception)
            {
                _logger.LogError("cannot start a thread for a peer connection: {Reason}", exception.Message);
                _stop.Token.WaitHandle.WaitOne(RetryDelay);
            }
        }
    }

    private void Serve(Socket socket)
    {
        if (!_options.Limit.TryTake())
        {
            socket.Dispose();
            return;
        }

        if (!_options.MayStay(socket))
        {
            socket.Dispose();
            _options.Limit.Return();
            return;
        }

        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var connection = new PeerConnection(socket, _options, _logger, _stop.Token);
        connection.OnEnded = () =>
        {
            _connections.TryRemove(connection, out _);
            _options.Limit.Return();
            ended.SetResult();
        };
        _connections[connection] = ended.Task;
        if (_stop.IsCancellationRequested)
        {
            // Those that were there are ended already.
            connection.Abort();
        }

        try
        {
            new Thread(connection.Run) { IsBackground = true, Name = "peer" }.Start();
        }
        catch (OutOfMemoryException)
        {
            connection.Abort();
            connection.OnEnded();
            throw;
        }
    }
}

/// <summary>What a <see cref="PeerServer"/> serves, and whom.</summary>
/// <param name="Addresses">Where it listens.</param>
/// <param name="Port">Its port there.</param>
/// <param name="Tls">How peers prove who they are, and this node too; null for connections in the clear.</param>
/// <param name="Limit">Connections at a time.</param>
/// <param name="MayStay">Whether there are files enough for a connection.</param>
/// <param name="Requests">Answers the plain requests, and decides on those that begin streams.</param>
/// <param name="Streams">Serves the streams; null if <paramref name="Requests"/> accepts none.</param>
/// <param name="Accounts">Rejects the other accounts of this machine; null to serve all accounts.</param>
internal sealed record PeerServerOptions(
    IReadOnlyList<IPAddress> Addresses,
    int Port,
    NodeTls? Tls,
    ResourceLimit Limit,
    Func<Socket, bool> MayStay,
    RequestDelegate Requests,
    PeerEndpoint? Streams,
    AccountRule? Accounts = null);
