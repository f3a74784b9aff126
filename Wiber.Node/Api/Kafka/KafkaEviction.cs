using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Transport;

namespace Wiber.Node.Api.Kafka;

/// <summary>
/// Sends the Kafka clients of a stalled node (<see cref="ReplicaStallWatch"/>) to the other nodes. No error code makes a Kafka client change
/// its broker, so there are two mechanisms. Newer clients request metadata from any broker that they are connected to, and have their
/// connections closed. Older ones, such as kafkajs, keep reconnecting to the leader and coordinator that they know; they stay connected
/// and get a referral, which is metadata without this node.
/// </summary>
/// <remarks>
/// Neither happens if the other nodes that accept connections are too few to form a majority. Clients have nowhere to go then, and
/// some, such as kcat, exit when all brokers are down.
/// </remarks>
internal sealed class KafkaEviction(
    NodeId self, ReplicaLoop loop, Leadership leadership, NodeAddresses nodeAddresses, PeerNetwork network, ReplicaStallWatch stall)
{
    private const int CheckIntervalMs = 1_000;
    private const int ResolveTimeoutMs = 1_500;
    private const int ConnectTimeoutMs = 250;

    /// <summary>Nodes that were down get this long to elect a leader after they have started.</summary>
    private const int RestartMs = 5_000;

    /// <summary>The first Metadata version with leader epochs. It cannot carry a referral, because an epoch has only one leader.</summary>
    private const int MetadataWithEpochs = 7;

    /// <summary>The first ApiVersions version with the client's name. Such a client sends it first on every connection.</summary>
    private const int ApiVersionsWithName = 3;

    private readonly Lock _gate = new();
    private Task<KafkaAddress[]>? _check;
    private long _checkedAt;
    private long _keepUntil;

    /// <summary>Whether a request identifies a client whose connection is closed.</summary>
    public static bool IsClosedAfter(KafkaRequestHeader request) =>
        (request.ApiKey == ApiVersionsRequest.ApiKey && request.ApiVersion >= ApiVersionsWithName)
        || (request.ApiKey == MetadataRequest.ApiKey && !CanRefer(request.ApiVersion));

    public static bool CanRefer(short metadataVersion) => metadataVersion < MetadataWithEpochs;

    public async ValueTask<bool> MustCloseAsync() => stall.IsStalled && (await CheckAsync()).Length > 0 && stall.IsStalled;

    /// <summary>Calls <paramref name="close"/> when the client has to use another node. Returns then, or when the connection ends.</summary>
    public async Task WatchAsync(Action close, CancellationToken ended)
    {
        while (true)
        {
            using (var waiting = CancellationTokenSource.CreateLinkedTokenSource(ended, stall.Token))
            {
                await Task.Delay(Timeout.Infinite, waiting.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (ended.IsCancellationRequested)
            {
                return;
            }

            if (await MustCloseAsync())
            {
                close();
                return;
            }

            await Task.Delay(CheckIntervalMs, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns the nodes that clients should use instead of this one; none if they should stay.</summary>
    public async ValueTask<KafkaAddress[]> FindReferralAsync() => stall.IsStalled || IsIsolated() ? await CheckAsync() : [];

    /// <summary>Whether this node and the voters that it reaches are too few to form a majority.</summary>
    public bool IsInMinority() => loop.Status.Membership.Voters is { Count: > 0 } voters
        && voters.Count(id => id == self || network.IsConnected(id)) < Quorum.Size(voters.Count);

    /// <summary>A referral disconnects no client, so a node that cannot learn of a leader need not wait until it stalls.</summary>
    private bool IsIsolated() => loop.Status.Leader is null && IsInMinority();

    /// <summary>All connections share one check per interval.</summary>
    private Task<KafkaAddress[]> CheckAsync()
    {
        lock (_gate)
        {
            if (_check is null || (_check.IsCompleted && Environment.TickCount64 - _checkedAt >= CheckIntervalMs))
            {
                _checkedAt = Environment.TickCount64;
                _check = FindOtherMajorityAsync();
            }

            return _check;
        }
    }

    /// <summary>Returns the other voters that may be running, if they can form a majority.</summary>
    private async Task<KafkaAddress[]> FindOtherMajorityAsync()
    {
        IReadOnlyList<NodeId> voters = loop.Status.Membership.Voters;
        NodeId[] others = [.. voters.Where(id => id != self)];
        bool[] areDown = await Task.WhenAll(
            others.Select(id => leadership.ClientUri(id) is { } address ? IsDownAsync(id, address) : Task.FromResult(true)));
        string[] running = [.. others.Where((_, index) => !areDown[index]).Select(id => id.Value)];
        if (voters.Count == 0 || running.Length < Quorum.Size(voters.Count))
        {
            _keepUntil = Environment.TickCount64 + RestartMs;
        }

        return Environment.TickCount64 < _keepUntil
            ? []
            : [.. running.Select(nodeAddresses.KafkaAddressOf).OfType<KafkaAddress>()];
    }

    private async Task<bool> IsDownAsync(NodeId peer, Uri address)
    {
        using var timeout = new CancellationTokenSource(ResolveTimeoutMs);
        try
        {
            IPAddress[] addresses = IPAddress.TryParse(address.IdnHost, out IPAddress? literal)
                ? [literal]
                : await Dns.GetHostAddressesAsync(address.IdnHost, timeout.Token).WaitAsync(timeout.Token);
            timeout.CancelAfter(ConnectTimeoutMs);
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            SynRetries.DisableForLoopback(socket, addresses);
            await socket.ConnectAsync(addresses, address.Port, timeout.Token);
            return false;
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            return exception is SocketException { SocketErrorCode: SocketError.ConnectionRefused }
                || network.FindLink(peer) is { IsPresumedDown: true };
        }
    }
}
