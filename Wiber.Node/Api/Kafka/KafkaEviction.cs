using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Closes the Kafka connections of a stalled node (<see cref="StallWatch"/>). No error code makes a Kafka client change its broker: it
/// requests metadata from the one it is connected to for as long as that one responds.
/// </summary>
/// <remarks>
/// Connections stay open if the other nodes that accept connections are too few to form a majority. Clients have nowhere to go
/// then, and some, such as kcat, exit when all brokers are down.
/// </remarks>
internal sealed class KafkaEviction(NodeContext node)
{
    private const int CheckIntervalMs = 1_000;
    private const int ResolveTimeoutMs = 1_500;
    private const int ConnectTimeoutMs = 250;

    /// <summary>Nodes that were down get this long to elect a leader after they have started.</summary>
    private const int RestartMs = 5_000;

    private readonly Lock _gate = new();
    private Task<bool>? _check;
    private long _checkedAt;
    private long _keepUntil;

    /// <summary>Serves a connection with <paramref name="next"/> until its client has to use another node.</summary>
    public async Task HandleAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (await MustLeaveAsync())
        {
            connection.Abort();
            return;
        }

        using var closed = new CancellationTokenSource();
        Task watching = WatchAsync(connection, closed.Token);
        try
        {
            await next(connection);
        }
        finally
        {
            await closed.CancelAsync();
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchAsync(ConnectionContext connection, CancellationToken closed)
    {
        while (true)
        {
            using (var waiting = CancellationTokenSource.CreateLinkedTokenSource(closed, node.Stall.Token))
            {
                await Task.Delay(Timeout.Infinite, waiting.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (closed.IsCancellationRequested)
            {
                return;
            }

            if (await MustLeaveAsync())
            {
                connection.Abort();
                return;
            }

            await Task.Delay(CheckIntervalMs, closed);
        }
    }

    private async ValueTask<bool> MustLeaveAsync() => node.Stall.IsStalled && await CheckAsync() && node.Stall.IsStalled;

    /// <summary>All connections share one check per interval.</summary>
    private Task<bool> CheckAsync()
    {
        lock (_gate)
        {
            if (_check is null || (_check.IsCompleted && Environment.TickCount64 - _checkedAt >= CheckIntervalMs))
            {
                _checkedAt = Environment.TickCount64;
                _check = MayOthersHaveMajorityAsync();
            }

            return _check;
        }
    }

    private async Task<bool> MayOthersHaveMajorityAsync()
    {
        IReadOnlyList<NodeId> voters = node.Loop.Status.Membership.Voters;
        bool[] areDown = await Task.WhenAll(
            voters.Where(id => id != node.Self).Select(id => node.Leadership.ClientUri(id)).OfType<Uri>().Select(RefusesAsync));
        if (voters.Count == 0 || areDown.Count(isDown => !isDown) < Quorum.Size(voters.Count))
        {
            _keepUntil = Environment.TickCount64 + RestartMs;
        }

        return Environment.TickCount64 >= _keepUntil;
    }

    private static async Task<bool> RefusesAsync(Uri address)
    {
        using var timeout = new CancellationTokenSource(ResolveTimeoutMs);
        try
        {
            IPAddress[] addresses = IPAddress.TryParse(address.IdnHost, out IPAddress? literal)
                ? [literal]
                : await Dns.GetHostAddressesAsync(address.IdnHost, timeout.Token).WaitAsync(timeout.Token);
            timeout.CancelAfter(ConnectTimeoutMs);
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(addresses, address.Port, timeout.Token);
            return false;
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            return exception is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }
}
