using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Peers;

/// <summary>Goal: a link to a peer is never given up, whatever its connections throw.</summary>
public sealed class PeerLinkTests
{
    private static readonly NodeEndpoints Here = new(new Uri("http://127.0.0.1:1"), null);

    [Fact]
    public async Task Whatever_a_connection_throws_the_link_tries_again()
    {
        Exception[] errors =
        [
            new SocketException((int)SocketError.NotConnected),
            new ObjectDisposedException("System.Net.Sockets.NetworkStream"),
            new InvalidOperationException("the socket is not connected"),
            new TaskCanceledException("a timeout of the connection's own"),
        ];
        var connections = new FailingConnections(errors);
        using var http = new HttpMessageInvoker(connections);
        var self = new NodeId("n1", 1);
        var hello = new PeerHello("c", 1, self, Here, new NodeId("n2", 2));
        var traffic = new PeerTraffic(self, new PeerIsolation(), new PeerMessageLog(() => 0, () => 0));
        var options = new PeerLinkOptions(hello, () => [Here], _ => { }, null, () => false, new PeerConnector(null), new PeerLiveness());
        await using var link = new PeerLink(options, traffic, http, NullLogger.Instance, error => Assert.Fail(error.Message));

        link.Start();

        await connections.AllThrown.WaitAsync(TimeSpan.FromSeconds(60));
    }

    private sealed class FailingConnections(Exception[] errors) : HttpMessageHandler
    {
        private readonly TaskCompletionSource _allThrown = new();
        private int _requests;

        /// <summary>Ends with the request behind the last error.</summary>
        public Task AllThrown => _allThrown.Task;

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (_requests < errors.Length)
            {
                throw errors[_requests++];
            }

            _allThrown.TrySetResult();
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return null!;
        }
    }
}
