using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Gateway.Hosting;
using Wiber.Platform.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: a revoked token stops working on connections that are already open. Method: one token opens a connection of every
/// protocol of a node and of the gateway; after the revocation, the server must close each of them.
/// </summary>
public sealed class RevocationTests : IDisposable
{
    private const string WebSocket =
        "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";

    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, TcpClient> _connections = [];

    public void Dispose()
    {
        foreach (TcpClient connection in _connections.Values)
        {
            connection.Dispose();
        }
    }

    [Fact]
    public async Task Revoking_a_token_closes_its_connections_on_every_protocol()
    {
        var security = TestSecurity.OfSecrets();
        string token = "";
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 1, hasLinePorts: true, hasChatPorts: true, hasKafkaPorts: true, security: security,
            profile: TestProfile.Local, prepare: config =>
            {
                token = TokenFile.Add(config.Security.Tokens!, "temporary", ApiRole.Admin);
                return Task.CompletedTask;
            });
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("first"));
        await using GatewayHost gateway = await GatewayHost.StartAsync(new GatewayOptions
        {
            Cluster = cluster.Config,
            Port = FreePorts.Pick(1)[0],
            Client = new WiberClientOptions { Token = security.AdminToken },
        });
        NodeConfig node = cluster.Address("n1");
        byte[] Get(string path, string headers = "") =>
            Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token}\r\n{headers}\r\n");
        byte[] login = Encoding.ASCII.GetBytes($$"""{"type":"login","sender":"ana","token":"{{token}}"}""" + "\n");

        await OpenAsync("server-sent events", node.Port, Get("/v1/topics/t/stream"), "HTTP/1.1 200");
        await OpenAsync("WebSocket", node.Port, Get("/v1/topics/t/stream", WebSocket), "HTTP/1.1 101");
        await OpenAsync("publish", node.Port, Get("/v1/publish", "Connection: Upgrade\r\nUpgrade: wiber-publish\r\n"), "HTTP/1.1 101");
        await OpenAsync("line", node.LinePort!.Value, Encoding.ASCII.GetBytes($"AUTH {token}\n"), "OK auth");
        await OpenAsync("chat", node.ChatPort!.Value, login, "Welcome");
        await OpenAsync("Kafka", node.KafkaPort!.Value, KafkaLogin(token), "127.0.0.1");
        await OpenAsync("dashboard", gateway.Address.Port, Get("/live", WebSocket), "HTTP/1.1 101");
        await OpenAsync("proxied stream", gateway.Address.Port, Get("/v1/topics/t/stream"), "HTTP/1.1 200");
        using TcpClient keptAlive = new("127.0.0.1", node.Port);
        await ExchangeAsync(keptAlive, Get("/v1/topics"), "HTTP/1.1 200");

        await cluster.Client.RevokeTokenAsync("temporary");

        bool[] closed = await Task.WhenAll(_connections.Values.Select(IsClosedAsync));
        Assert.Equal([], _connections.Keys.Where((_, i) => !closed[i]));
        await ExchangeAsync(keptAlive, Get("/v1/topics"), "HTTP/1.1 401");
    }

    /// <summary>SaslHandshake v1 and SaslAuthenticate v0, then Metadata v0, which returns the broker's host only after a login.</summary>
    private static byte[] KafkaLogin(string token) =>
    [
        .. KafkaRequest(17, 1, [0, 5, .. "PLAIN"u8]),
        .. KafkaRequest(36, 0, WithLength(Encoding.ASCII.GetBytes($"\0ana\0{token}"))),
        .. KafkaRequest(3, 0, [0, 0, 0, 0]),
    ];

    private static byte[] KafkaRequest(byte key, byte version, byte[] body) => WithLength([0, key, 0, version, 0, 0, 0, key, 0, 0, .. body]);

    private static byte[] WithLength(byte[] bytes)
    {
        byte[] framed = [0, 0, 0, 0, .. bytes];
        BinaryPrimitives.WriteInt32BigEndian(framed, bytes.Length);
        return framed;
    }

    private static async Task ExchangeAsync(TcpClient connection, byte[] request, string expected)
    {
        using var deadline = new CancellationTokenSource(StepTimeout);
        await connection.GetStream().WriteAsync(request, deadline.Token);
        byte[] buffer = new byte[4096];
        for (string received = ""; !received.Contains(expected, StringComparison.Ordinal);)
        {
            int count = await connection.GetStream().ReadAsync(buffer, deadline.Token);
            Assert.True(count > 0, $"expected '{expected}', but the connection was closed after: {received}");
            received += Encoding.Latin1.GetString(buffer, 0, count);
        }
    }

    private static async Task<bool> IsClosedAsync(TcpClient connection)
    {
        // Shorter than the idle timeouts, which would close the connection too.
        using var deadline = new CancellationTokenSource(StepTimeout / 2);
        try
        {
            await connection.GetStream().CopyToAsync(Stream.Null, deadline.Token);
            return true;
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            return error is IOException;
        }
    }

    private Task OpenAsync(string protocol, int port, byte[] request, string expected)
    {
        _connections[protocol] = new TcpClient("127.0.0.1", port);
        return ExchangeAsync(_connections[protocol], request, expected);
    }
}
