using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Peers;
using Wiber.Platform.Measuring;

namespace Wiber.Node.Api;

/// <summary>The ports of a node on each of its addresses, with the connections that each takes and how long it waits for them.</summary>
internal sealed class Listeners(
    KestrelServerOptions options, IReadOnlyList<IPAddress> addresses, NodeTls? tls, ConnectedClients clients)
{
    /// <summary>A client that has begun a request must have sent its head within this time.</summary>
    private static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(10);

    /// <summary>A connection that nothing is asked on is closed after this time; longer than clients keep theirs.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    /// <summary>A body that comes slower than this is answered with 408.</summary>
    private static readonly MinDataRate SlowestBody = new(bytesPerSecond: 240, gracePeriod: TimeSpan.FromSeconds(5));

    /// <summary>Listens for clients by HTTP.</summary>
    public void AddHttp(NodeConfig node, NodeLimits limits, ConnectionReserve? reserve = null)
    {
        options.AddServerHeader = false;
        options.Limits.MaxRequestBodySize = LingeringClose.BytesMax;
        options.Limits.MaxRequestLineSize = ApiLimits.RequestLineBytesMax;
        options.Limits.MaxRequestHeaderCount = ApiLimits.RequestHeadersMax;
        options.Limits.MaxRequestHeadersTotalSize = ApiLimits.RequestHeadersBytesMax;
        options.Limits.RequestHeadersTimeout = HeadersTimeout;
        options.Limits.KeepAliveTimeout = IdleTimeout;
        options.Limits.MinRequestBodyDataRate = SlowestBody;
        var connections = new ConnectionLimit(limits.Connections, reserve);
        Listen(node.Port, "http", connections, listen => listen.Protocols = HttpProtocols.Http1);
    }

    /// <summary>Listens for a protocol of its own, if the node has a port for it.</summary>
    public void AddRaw(
        int? port, string protocol, ResourceLimit limit, Func<ConnectionContext, Task> serve, ConnectionReserve? reserve = null)
    {
        if (port is { } known)
        {
            Listen(known, protocol, new ConnectionLimit(limit, reserve), listen => listen.Run(serve));
        }
    }

    private void Listen(int port, string protocol, ConnectionLimit connections, Action<ListenOptions> serve)
    {
        foreach (IPAddress address in addresses)
        {
            options.Listen(address, port, listen =>
            {
                listen.Use(connections.Limit);
                listen.Use(clients.Keep(protocol));
                if (tls is not null)
                {
                    listen.UseQueuedTls(tls);
                }

                serve(listen);
            });
        }
    }
}
