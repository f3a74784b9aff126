using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Wiber.Client.Configuration;
using Wiber.Protocol.Security;

namespace Wiber.Testing.Requests;

/// <summary>One caller's HTTP and Kafka connections to a node, with the admin token. It follows no redirects.</summary>
internal sealed class NodeClient(TestCluster cluster, NodeConfig node) : IDisposable
{
    private Stream? _kafka;
    private int _retirements;

    public HttpClient Http { get; } = cluster.CreateHttpClient(followsRedirects: false);

    public NodeConfig Node => node;

    /// <summary>All nodes of the cluster.</summary>
    public IReadOnlyList<NodeConfig> Nodes => cluster.Config.Nodes;

    /// <summary>Whether the cluster has TLS and tokens.</summary>
    public bool IsSecure => cluster.Config.Tls is not null && cluster.AdminToken.Length > 0;

    /// <summary>The SASL PLAIN message that authenticates with the admin token.</summary>
    public byte[] SaslPlain => Encoding.UTF8.GetBytes($"\0test\0{cluster.AdminToken}");

    /// <summary>Sends a Kafka request and returns the response, both without their size. An exception closes the connection.</summary>
    public async Task<byte[]> ExchangeKafkaAsync(byte[] request, bool hasResponse, CancellationToken cancellationToken)
    {
        try
        {
            if (_kafka is null)
            {
                await ConnectKafkaAsync(cancellationToken);
            }

            await _kafka!.WriteAsync(new KafkaEncoder(isFlexible: false).Bytes(request).ToArray(), cancellationToken);
            if (!hasResponse)
            {
                return [];
            }

            byte[] size = new byte[sizeof(int)];
            await _kafka.ReadExactlyAsync(size, cancellationToken);
            byte[] response = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
            await _kafka.ReadExactlyAsync(response, cancellationToken);
            return response;
        }
        catch
        {
            CloseKafka();
            throw;
        }
    }

    /// <summary>Returns whether a request has removed the node since the last call, and waits until it is a member again.</summary>
    public async Task<bool> WasRetiredAsync()
    {
        int before = _retirements;
        _retirements = cluster.LogLines(node.Id, "RETIRED").Count();
        if (_retirements > before)
        {
            await TestCluster.WaitUntilAsync(
                async () => (await cluster.GetStatusesAsync()).Any(status => status.Node == node.Id && status.Health != "retired"),
                $"{node.Id} to be a member again");
        }

        return _retirements > before;
    }

    public void CloseKafka()
    {
        _kafka?.Dispose();
        _kafka = null;
    }

    public void Dispose()
    {
        Http.Dispose();
        CloseKafka();
    }

    private async Task ConnectKafkaAsync(CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(node.Host, node.KafkaPort!.Value, cancellationToken);
        }
        catch (Exception error)
        {
            socket.Dispose();
            throw error is SocketException ? new IOException(error.Message, error) : new OperationCanceledException(null, error);
        }

        _kafka = new NetworkStream(socket, ownsSocket: true);
        if (cluster.Config.Tls is { } tls)
        {
            SslClientAuthenticationOptions options = TrustedAuthority.Load(tls.Authority).CreateClientOptions();
            options.TargetHost = node.Host;
            var encrypted = new SslStream(_kafka);
            _kafka = encrypted;
            await encrypted.AuthenticateAsClientAsync(options, cancellationToken);
        }

        if (cluster.AdminToken.Length > 0)
        {
            KafkaEncoder handshake = KafkaSchema.Of("SaslHandshakeRequest").BeginRequest(1, clientId: null).String("PLAIN"u8.ToArray());
            KafkaEncoder login = KafkaSchema.Of("SaslAuthenticateRequest").BeginRequest(1, clientId: null).Bytes(SaslPlain);
            await ExchangeKafkaAsync(handshake.ToArray(), hasResponse: true, cancellationToken);
            await ExchangeKafkaAsync(login.ToArray(), hasResponse: true, cancellationToken);
        }
    }
}
