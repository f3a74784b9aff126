using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Transport;
using Wiber.Client.Transport.Policy;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: whatever a connection throws is a failed try, for writes and reads, before, while and after a request is sent; only the
/// caller's own doing ends a call otherwise. Method: a connection that throws each kind once and then answers, and a real listener
/// that resets every connection as soon as it is open.
/// </summary>
public sealed class TransportErrorTests
{
    private static readonly Uri Node = new("http://127.0.0.1:1");
    private static readonly Uri OtherNode = new("http://127.0.0.1:2");
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    public static TheoryData<Exception> Errors =>
    [
        new SocketException((int)SocketError.NotConnected),
        new HttpRequestException("refused"),
        new IOException("reset"),
        new ObjectDisposedException("System.Net.Sockets.NetworkStream"),
        new InvalidOperationException("the socket is not connected"),
        new AuthenticationException("the handshake broke off"),
        new CryptographicException("the record cannot be decrypted"),
        new TimeoutException("too slow"),
        new TaskCanceledException("a timeout of the connection's own"),
    ];

    [Theory]
    [MemberData(nameof(Errors))]
    public async Task What_a_connection_throws_before_it_sends_is_a_failed_try(Exception error)
    {
        var connection = new FailingConnection(error, hasSent: false);
        using RequestSender sender = CreateSender(connection);

        byte[] answer = await SendAsync(sender, HttpMethod.Post).WaitAsync(Patience);

        Assert.Equal("done", Encoding.UTF8.GetString(answer));
        Assert.Equal(2, connection.Requests);
    }

    [Theory]
    [MemberData(nameof(Errors))]
    public async Task What_a_connection_throws_after_it_sent_leaves_the_outcome_unknown(Exception error)
    {
        using RequestSender sender = CreateSender(new FailingConnection(error, hasSent: true));

        Attempt attempt = await sender.TryAsync(Request(HttpMethod.Post), Node, CancellationToken.None);

        Assert.Equal(AttemptOutcome.Unknown, attempt.Outcome);
        Assert.Same(error, attempt.Error!.InnerException);
    }

    [Theory]
    [MemberData(nameof(Errors))]
    public async Task What_a_connection_throws_within_an_answer_is_a_failed_try(Exception error)
    {
        var connection = new FailingConnection(error, hasSent: true, answersFirst: true);
        using RequestSender sender = CreateSender(connection);

        byte[] answer = await SendAsync(sender, HttpMethod.Get).WaitAsync(Patience);

        Assert.Equal("done", Encoding.UTF8.GetString(answer));
        Assert.Equal(2, connection.Requests);
    }

    [Fact]
    public async Task A_caller_who_gives_up_is_told_so()
    {
        using var end = new CancellationTokenSource();
        var connection = new FailingConnection(new SocketException((int)SocketError.NotConnected), hasSent: false, end.Cancel);
        using RequestSender sender = CreateSender(connection);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => SendAsync(sender, HttpMethod.Post, end.Token));

        Assert.Equal(1, connection.Requests);
    }

    [Fact]
    public async Task A_client_that_is_disposed_of_says_so_at_once()
    {
        using var node = new ResettingListener();
        var client = new WiberClient([node.Uri]);
        WiberClient other = client.WithToken("t");
        client.Dispose();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => client.GetTopicsAsync().WaitAsync(Patience));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => other.GetTopicsAsync().WaitAsync(Patience));
    }

    [Fact]
    public async Task A_node_that_resets_every_connection_cannot_be_reached()
    {
        using var node = new ResettingListener();
        using var client = new WiberClient([node.Uri], new WiberClientOptions { CallTimeout = TimeSpan.FromSeconds(1) });

        WiberApiException[] errors = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ =>
            Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", OutgoingMessage.Text("hello")))));

        Assert.All(errors, error => Assert.True(error.Code is "unreachable" or "outcome_unknown", error.Message));
    }

    private static RequestSender CreateSender(HttpMessageHandler connection) =>
        new(FakeTimeouts.Skipping with { Handler = connection }, new ConnectionOptions(), new LinkTable([Node, OtherNode]));

    private static Task<byte[]> SendAsync(RequestSender sender, HttpMethod method, CancellationToken cancellationToken = default) =>
        sender.SendAsync(Request(method), cancellationToken);

    private static ApiRequest Request(HttpMethod method) => new()
    {
        Method = method,
        PathAndQuery = "/",
        Timeout = Patience,
        AttemptTimeout = Patience,
        Body = "hello"u8.ToArray(),
        ContentType = method == HttpMethod.Post ? "text/plain" : null,
    };

    /// <summary>Fails the first request, and answers every later one.</summary>
    private sealed class FailingConnection(
        Exception error, bool hasSent, Action? onRequest = null, bool answersFirst = false) : HttpMessageHandler
    {
        public int Requests { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Requests++;
            onRequest?.Invoke();
            if (hasSent && request.Content is { } body)
            {
                await body.CopyToAsync(Stream.Null, cancellationToken);
            }

            return Requests > 1
                ? new HttpResponseMessage(HttpStatusCode.OK) { Content = new ByteArrayContent("done"u8.ToArray()) }
                : answersFirst
                    ? new HttpResponseMessage(HttpStatusCode.OK) { Content = new StreamContent(new BreakingStream(error)) }
                    : throw error;
        }
    }

    /// <summary>An answer that breaks off.</summary>
    private sealed class BreakingStream(Exception error) : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => throw error;

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) => throw error;
    }

    /// <summary>Listens, and resets every connection as soon as it is open.</summary>
    private sealed class ResettingListener : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

        public ResettingListener()
        {
            _listener.Start();
            _ = ResetAsync();
        }

        public Uri Uri => new($"http://{_listener.LocalEndpoint}");

        public void Dispose() => _listener.Dispose();

        private async Task ResetAsync()
        {
            try
            {
                while (true)
                {
                    using Socket connection = await _listener.AcceptSocketAsync();
                    connection.LingerState = new LingerOption(true, 0);
                }
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException)
            {
                // The test is over.
            }
        }
    }
}
