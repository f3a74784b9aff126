using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Gateway.Hosting;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a client that disconnects causes no stack trace in a log. Method: on every port of a leader and a follower, clients send part
/// or all of a valid conversation, and then reset or half-close the connection.
/// </summary>
public sealed class DisconnectTests
{
    private const string Host = "127.0.0.1";
    private const string Topic = "large";

    /// <summary>Gives the node time to reach its next read. If it needs longer, the disconnect only comes at another point.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    /// <summary>Which TLS message the client sends only half of.</summary>
    private enum Truncation
    {
        None,
        ClientHello,
        Finished,
        LastRecord,
    }

    [Theory]
    [InlineData(TestProfile.Local)]
    [InlineData(TestProfile.Production)]
    public async Task A_client_that_disconnects_causes_no_stack_trace(TestProfile profile)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            nodes: 2, hasLinePorts: true, hasChatPorts: true, hasKafkaPorts: true, profile: profile);
        await PublishLargeMessagesAsync(cluster);

        await DisconnectAllAsync(cluster, cluster.Config.Nodes.SelectMany(node => Conversations(node, cluster.AdminToken)));

        // A graceful stop waits for the connections and flushes the log.
        await Task.WhenAll(cluster.NodeIds.Select(id => cluster.Node(id).StopAsync()));
        string[] traces = [.. cluster.NodeIds.SelectMany(id => cluster.LogLines(id, "Exception"))];
        Assert.True(traces.Length == 0, $"{traces.Length} stack traces:\n{string.Join('\n', traces.Take(100))}");
    }

    [Fact]
    public async Task A_client_that_disconnects_from_the_gateway_causes_no_stack_trace()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, profile: TestProfile.Local);
        await PublishLargeMessagesAsync(cluster);
        int port = FreePorts.Pick(1)[0];
        await using var log = new StringWriter();

        // The gateway logs to the writer that is standard error when it starts.
        TextWriter standardError = Console.Error;
        Console.SetError(log);
        Task<GatewayHost> starting = GatewayHost.StartAsync(new GatewayOptions { Cluster = cluster.Config, Port = port });
        Console.SetError(standardError);
        await using (await starting)
        {
            await DisconnectAllAsync(cluster, HttpConversations(token: "").Select(conversation => (port, conversation)));
        }

        Assert.True(!log.ToString().Contains("Exception", StringComparison.Ordinal), log.ToString());
    }

    private static async Task PublishLargeMessagesAsync(TestCluster cluster)
    {
        await cluster.Client.PublishAsync(Topic, [.. Enumerable.Repeat(OutgoingMessage.Text(new string('x', 500_000)), 8)]);
        await cluster.WaitForCatchUpAsync();
    }

    private static Task DisconnectAllAsync(TestCluster cluster, IEnumerable<(int Port, string Conversation)> conversations) =>
        Parallel.ForEachAsync(
            Clients(cluster, conversations),
            new ParallelOptions { MaxDegreeOfParallelism = 32 },
            async (client, _) => await DisconnectAsync(client, cluster.Config.Tls));

    private static IEnumerable<Client> Clients(TestCluster cluster, IEnumerable<(int Port, string Conversation)> conversations)
    {
        var clients = new List<Client>();
        foreach ((int port, string conversation) in conversations)
        {
            var whole = new Client(port, Encoding.Latin1.GetBytes(conversation), Truncation.None, Resets: true);
            if (!clients.Exists(client => client.Port == port))
            {
                clients.Add(whole with { Bytes = whole.Bytes[..3] });
                clients.AddRange(Truncated(whole, Truncation.ClientHello, Truncation.Finished));
            }

            clients.AddRange([whole, whole with { Bytes = whole.Bytes[..^3] }, .. Truncated(whole, Truncation.LastRecord)]);
        }

        return clients.SelectMany(client => new[] { client, client with { Resets = false } });

        IEnumerable<Client> Truncated(Client client, params Truncation[] truncations) =>
            cluster.Config.Tls is null ? [] : truncations.Select(truncation => client with { Truncation = truncation });
    }

    private static IEnumerable<(int Port, string Conversation)> Conversations(NodeConfig node, string token)
    {
        string login = token.Length > 0 ? $"AUTH {token}\n" : "";
        return
        [
            .. HttpConversations(token).Select(conversation => (node.Port, conversation)),
            (node.PeerPort, "POST /raft/v1/time HTTP/1.1\r\nHost: localhost\r\nContent-Length: 8\r\n\r\n{      }"),
            (node.LinePort!.Value, $"{login}SUB {Topic}\nHISTORY {Topic} 8\nPUB small hello\n"),
            (node.ChatPort!.Value, """{"type": "login", "sender": "ana"}{"type": "chat", "content": "hello"}"""),

            // ApiVersions v0, twice.
            (node.KafkaPort!.Value, string.Concat(Enumerable.Repeat("\0\0\0\u000a\0\u0012\0\0\0\0\0\u0001\u00ff\u00ff", 2))),
        ];
    }

    private static string[] HttpConversations(string token)
    {
        const string Message = """{"payload": "hello"}""";
        const string Messages = $"/v1/topics/{Topic}/messages";
        const string WebSocket = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
        string authorization = token.Length > 0 ? $"Authorization: Bearer {token}\r\n" : "";
        return
        [
            Post("/v1/topics/small/messages", Message),
            Post("/v1/topics/small/messages", Message, "Expect: 100-continue\r\n"),
            Post("/v1/topics/small/messages", "\u001f\u008b\b\0\0\0\0\0\0\0\0\0\0\0", "Content-Encoding: gzip\r\n"),
            Request("POST", "/v1/topics/small/messages", "Transfer-Encoding: chunked\r\n") + $"14\r\n{Message}\r\n0\r\n\r\n",
            Post("/v1/topics", """{"topic": "created"}"""),
            Post("/v1/unknown", Message),
            Post("/send", Message),
            Request("GET", $"{Messages}?offset=0"),
            Request("GET", $"{Messages}?from=latest&waitMs=60000"),
            Request("GET", $"/v1/topics/{Topic}/batches?bytesMax=8000000"),
            Request("GET", $"/v1/topics/{Topic}/stream?from=earliest"),
            Request("GET", $"/v1/topics/{Topic}/stream?from=earliest", WebSocket),
            Request("GET", $"/v1/topics/{Topic}/stream?from=latest", WebSocket) + "\u0081\u0084maskdata",
            Request("GET", "/v1/publish", "Connection: Upgrade\r\nUpgrade: wiber-publish\r\n") + "\u0040\0\0\0partial",
            Request("GET", "/v1/backup"),
        ];

        string Request(string method, string target, string headers = "") =>
            $"{method} {target} HTTP/1.1\r\nHost: localhost\r\n{authorization}{headers}\r\n";

        string Post(string target, string body, string headers = "") =>
            Request("POST", target, $"{headers}Content-Length: {body.Length}\r\n") + body;
    }

    private static async Task DisconnectAsync(Client client, TlsOptions? tls)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveBufferSize = 4096 };
        await socket.ConnectAsync(Host, client.Port);
        await using var wire = new TruncatingStream(socket);
        await using var encrypted = new SslStream(wire);
        try
        {
            Stream stream = wire;
            if (tls is not null)
            {
                SslClientAuthenticationOptions options = TrustedAuthority.Load(tls.Authority).CreateClientOptions();
                options.TargetHost = Host;
                wire.WritesLeft = client.Truncation switch { Truncation.ClientHello => 0, Truncation.Finished => 1, _ => int.MaxValue };
                await encrypted.AuthenticateAsClientAsync(options).WaitAsync(Deadline);
                stream = encrypted;
            }

            wire.WritesLeft = client.Truncation == Truncation.LastRecord ? 1 : int.MaxValue;
            await stream.WriteAsync(client.Bytes.AsMemory(..^1));
            await stream.WriteAsync(client.Bytes.AsMemory(^1..));
        }
        catch (IOException)
        {
            // The stream was truncated, or the node has closed the connection first.
        }

        await Task.Delay(Pause);
        if (!client.Resets && !socket.Poll(0, SelectMode.SelectError))
        {
            socket.Shutdown(SocketShutdown.Send);
            await Task.Delay(Pause);
        }

        socket.Close(timeout: 0);
    }

    private sealed record Client(int Port, byte[] Bytes, Truncation Truncation, bool Resets);

    /// <summary>After <see cref="WritesLeft"/> complete writes, sends half of the next one and throws.</summary>
    private sealed class TruncatingStream(Socket socket) : NetworkStream(socket)
    {
        public int WritesLeft { get; set; }

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            bool isComplete = WritesLeft-- > 0;
            await base.WriteAsync(isComplete ? buffer : buffer[..(buffer.Length / 2)], cancellationToken);
            if (!isComplete)
            {
                throw new IOException("truncated");
            }
        }
    }
}
