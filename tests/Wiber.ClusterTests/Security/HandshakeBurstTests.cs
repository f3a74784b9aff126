using System.Net.Security;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: a burst of new TLS clients does not delay connected ones. Method: a suspended node receives hundreds of ClientHello messages and
/// then a request. The test counts how many of them the resumed node has handled before the request.
/// </summary>
public sealed class HandshakeBurstTests
{
    private const int Clients = 200;

    [Fact]
    public async Task A_request_on_an_established_connection_overtakes_a_burst_of_handshakes()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1);

        // The count is too high if this process is slow to see the response, so one good burst is enough.
        await TestCluster.WaitUntilAsync(() => OvertakesAsync(cluster), "a response before most handshakes, and then all of them");
    }

    private static async Task<bool> OvertakesAsync(TestCluster cluster)
    {
        NodeConfig node = cluster.Config.Nodes[0];
        var health = new Uri(node.ClientUri, "/healthz");
        byte[] hello = await CreateClientHelloAsync(node.Host);
        Socket[] sockets = [.. Enumerable.Range(0, Clients).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp))];
        try
        {
            await Task.WhenAll(sockets.Select(socket => socket.ConnectAsync(node.Host, node.Port)));

            // The node accepts connections in order, so this response shows that it has accepted the others.
            using HttpClient http = cluster.CreateHttpClient();
            await http.GetStringAsync(health);

            await cluster.Node(node.Id).SuspendAsync();
            await Task.WhenAll(sockets.Select(socket => socket.SendAsync(hello)));
            Task<string> response = http.GetStringAsync(health);
            Task resumed = cluster.Node(node.Id).ResumeAsync();
            await response;
            int count = sockets.Count(socket => socket.Available > 0);

            await resumed;
            await TestCluster.WaitUntilAsync(
                () => Task.FromResult(sockets.All(socket => socket.Poll(0, SelectMode.SelectRead))), "the end of the burst");
            return count < Clients / 2 && sockets.All(socket => socket.Available > 0);
        }
        finally
        {
            Array.ForEach(sockets, socket => socket.Dispose());
        }
    }

    private static async Task<byte[]> CreateClientHelloAsync(string host)
    {
        using var sent = new MemoryStream();
        await using var tls = new SslStream(sent, leaveInnerStreamOpen: true);
        await Assert.ThrowsAsync<IOException>(() => tls.AuthenticateAsClientAsync(host));
        return sent.ToArray();
    }
}
