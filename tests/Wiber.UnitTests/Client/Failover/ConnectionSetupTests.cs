using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http.Features;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Security;
using Wiber.Client.Transport;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: a slow connection setup causes no further handshakes, and neither it nor a dead connection prevents a failover.</summary>
public sealed class ConnectionSetupTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan Never = TimeSpan.FromMinutes(10);
    private static readonly Uri Own = new("http://127.0.0.1:1"), Other = new("http://127.0.0.1:2");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-setup-");

    private string AuthorityPath => Path.Combine(_folder.FullName, "ca.pem");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Health_checks_start_only_after_the_first_setup_has_ended(bool succeeds)
    {
        using var handler = new HealthyHandler();
        using var exchange = new NodeExchange(handler);
        using var stop = new CancellationTokenSource();
        var probe = new LivenessProbe(new NodeDirectory(new ClusterRoutes([Own, Other])), exchange, Never);
        exchange.Health[Own].NoteConnecting();

        Task watch = probe.WaitUntilSilentAsync(Own, TimeSpan.Zero, since: 0, stop.Token);

        // The request is overdue, so checks would start at once.
        await Task.Delay(500);
        Assert.Empty(handler.Ports);
        if (succeeds)
        {
            exchange.Health[Own].NoteSetup(TimeSpan.Zero);
        }
        else
        {
            exchange.Health[Own].NoteFailure();
        }

        // Further connections must not postpone the checks again.
        await TestCluster.WaitUntilAsync(
            () =>
            {
                exchange.Health[Own].NoteConnecting();
                return Task.FromResult(handler.Ports.Contains(Own.Port));
            },
            "a check of the request's node");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
    }

    [Fact]
    public void A_setup_that_started_before_a_request_is_not_its_check()
    {
        var contact = new NodeContact(TimeProvider.System);
        long before = Environment.TickCount64;

        contact.NoteConnecting();

        Assert.NotNull(contact.FindSetup(before));
        Assert.Null(contact.FindSetup(Environment.TickCount64 + 1));
    }

    [Fact]
    public async Task A_call_leaves_a_node_that_accepts_the_connection_but_ignores_the_handshake()
    {
        using ServerCertificate certificate = CreateCertificate();
        await using FakeApiNode other =
            await FakeApiNode.StartAsync((context, _) => FakeApiNode.StoredAsync(context, 7), certificate: certificate);
        using var suspended = new TcpListener(IPAddress.Loopback, 0);
        suspended.Start();
        var lines = new ConcurrentQueue<string>();
        using var client = new WiberClient(
            [new Uri($"https://{suspended.LocalEndpoint}"), other.Uri],
            new WiberClientOptions { CertificateAuthority = AuthorityPath, CallTimeout = Never, AttemptTimeout = Never, Report = lines.Enqueue });
        int checks = 0;
        other.Health = _ => Task.FromResult(Interlocked.Increment(ref checks));

        Assert.Equal(7, (await client.PublishAsync("t", OutgoingMessage.Text("hello")).WaitAsync(Deadline)).Offset);

        Assert.NotEqual(0, checks);
        Assert.Contains("did not respond in time", lines.First(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, 1_000)]
    [InlineData(false, 250)]
    public async Task Only_a_TLS_handshake_postpones_the_first_check(bool usesTls, int quietMs)
    {
        using ServerCertificate certificate = CreateCertificate();
        await using FakeApiNode node = await FakeApiNode.StartAsync(certificate: usesTls ? certificate : null);
        using var exchange = new NodeExchange(Deadline, TrustedAuthority.Load(AuthorityPath).CreateClientOptions());
        var probe = new LivenessProbe(new NodeDirectory(new ClusterRoutes([node.Uri])), exchange, Never);
        TimeSpan? quiet = null;
        node.Answer = (_, _) => Task.FromResult(quiet = probe.QuietTime(node.Uri, TimeSpan.Zero));
        var request = new ApiRequest { Method = HttpMethod.Get, PathAndQuery = "/", Timeout = Deadline, AttemptTimeout = Deadline };

        await exchange.TryAsync(request, node.Uri, CancellationToken.None);

        Assert.Equal(TimeSpan.FromMilliseconds(quietMs), quiet);
    }

    [Fact]
    public async Task A_publish_connection_is_closed_when_the_name_of_its_node_has_a_new_address()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        node.PublishConnection = async context =>
            await (await context.Features.GetRequiredFeature<IHttpUpgradeFeature>().UpgradeAsync()).CopyToAsync(Stream.Null);
        using var exchange = new NodeExchange(Deadline);
        await TestCluster.WaitUntilAsync(() => Task.FromResult(exchange.FindPublishConnection(node.Uri) is not null), "a publish connection");
        PublishConnection connection = exchange.FindPublishConnection(node.Uri)!;
        using var newer = new TcpClient();
        await newer.ConnectAsync(IPAddress.Loopback, node.Uri.Port);

        exchange.Health[node.Uri].NoteConnection(newer.Client, [IPAddress.Parse("127.0.0.2")]);

        await TestCluster.WaitUntilAsync(() => Task.FromResult(connection.IsBroken), "the end of the publish connection");
    }

    private ServerCertificate CreateCertificate()
    {
        using CertificateMaker maker = CertificateMaker.Open(_folder.FullName, "c");
        (string certificateFile, string keyFile) = maker.MakeServer("fake", ["127.0.0.1"], 30)!.Value;
        return ServerCertificate.Load(certificateFile, keyFile);
    }

    private sealed class HealthyHandler : HttpMessageHandler
    {
        public ConcurrentQueue<int> Ports { get; } = new();

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            Ports.Enqueue(request.RequestUri!.Port);
            return Task.FromResult(new HttpResponseMessage());
        }
    }
}
