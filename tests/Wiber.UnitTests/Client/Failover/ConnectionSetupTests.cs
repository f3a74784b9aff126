using System.Net;
using System.Net.Sockets;
using Wiber.Client;
using Wiber.Client.Transport;
using Wiber.Fixtures.Client.Failover;
using Wiber.Testing;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Goal: the connector reports each stage of a connection to the policy. Method: real sockets, a fake clock and resolver.</summary>
public sealed class ConnectionSetupTests : IDisposable
{
    private static readonly ApiRequest Request = ApiRequest.Get("/", timeoutMs: 1_000);

    private readonly ManualClock _clock = new();
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(1));

    public void Dispose() => _deadline.Dispose();

    [Fact]
    public async Task Name_resolution_does_not_count_against_the_timeout()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        using RequestSender sender = CreateSender(() =>
        {
            _clock.Advance(TimeSpan.FromSeconds(6));
            return IPAddress.Loopback;
        });

        Attempt attempt = await sender.TryAsync(Request, new Uri($"http://node.test:{node.Uri.Port}"), _deadline.Token);

        Assert.Null(attempt.Error);
    }

    [Fact]
    public async Task A_handshake_gets_extra_time_and_keeps_the_next_one_waiting_until_it_fails()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var node = new Uri($"https://{listener.LocalEndpoint}");
        using RequestSender sender = CreateSender(() => IPAddress.Loopback);
        Task<Attempt> first = sender.TryAsync(Request, node, _deadline.Token);
        using Socket one = await listener.AcceptSocketAsync(_deadline.Token);
        await one.ReceiveAsync(new byte[1], _deadline.Token);
        _clock.Advance(TimeSpan.FromMilliseconds(1_900));
        Task<Attempt> second = sender.TryAsync(Request, node, _deadline.Token);
        using Socket two = await listener.AcceptSocketAsync(_deadline.Token);

        Assert.False(two.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead));
        one.Close();

        Assert.Contains("cannot be reached", (await first).Error!.Detail, StringComparison.Ordinal);
        Assert.Equal(1, await two.ReceiveAsync(new byte[1], _deadline.Token));
        _clock.Advance(TimeSpan.FromSeconds(4));
        Assert.Contains("did not respond in time", (await second).Error!.Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_clients_of_a_process_wait_until_a_handshake_fails_or_hangs(bool fails)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        List<Socket> accepted = [];
        RequestSender[] senders = [.. Enumerable.Range(0, SharedHandshakes.SlotsMax + 1).Select(_ => CreateSender(() => IPAddress.Loopback))];
        var node = new Uri($"https://{listener.LocalEndpoint}");
        Task attempts = Task.WhenAll(senders.Select(sender => sender.TryAsync(ApiRequest.Get("/", Timeout.Infinite), node, _deadline.Token)));
        while (accepted.Count < senders.Length)
        {
            accepted.Add(await listener.AcceptSocketAsync(_deadline.Token));
        }

        await PublishTests.WaitUntilAsync(() => accepted.Count(socket => socket.Available > 0) >= SharedHandshakes.SlotsMax);
        Socket waiting = Assert.Single(accepted, socket => !socket.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead));
        accepted.Find(socket => fails && socket != waiting)?.Close();

        await (fails ? PublishTests.WaitUntilAsync(() => waiting.Available > 0) : _clock.AdvanceUntilAsync(() => waiting.Available > 0));
        accepted.ForEach(socket => socket.Close());
        await attempts;
        Array.ForEach(senders, sender => sender.Dispose());
    }

    [Fact]
    public async Task A_connection_is_closed_when_the_name_of_its_node_has_a_new_address()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        using var old = new TcpListener(OperatingSystem.IsMacOS() ? IPAddress.IPv6Loopback : IPAddress.Parse("127.0.0.2"), node.Uri.Port);
        old.Start();
        var before = (IPEndPoint)old.LocalEndpoint;
        var addresses = new Queue<IPAddress>([before.Address, IPAddress.Loopback]);
        using RequestSender sender = CreateSender(addresses.Dequeue);
        Task<Attempt> hanging =
            sender.TryAsync(Request with { Method = HttpMethod.Post }, new Uri($"http://node.test:{before.Port}"), _deadline.Token);
        using Socket silent = await old.AcceptSocketAsync(_deadline.Token);
        await silent.ReceiveAsync(new byte[1], _deadline.Token);

        await sender.TryAsync(Request, new Uri($"http://node.test:{node.Uri.Port}"), _deadline.Token);

        Assert.Equal(AttemptOutcome.Unknown, (await hanging).Outcome);
    }

    [LinuxFact("other systems reject a connection to a full backlog, or lack 127.0.0.2")]
    public async Task A_silent_address_does_not_hide_the_next_one()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync();
        var silent = new IPEndPoint(IPAddress.Parse("127.0.0.2"), node.Uri.Port);
        using var listener = new TcpListener(silent);
        listener.Start(backlog: 0);
        using var filler = new TcpClient();
        await filler.ConnectAsync(silent, _deadline.Token);
        using var sender = new RequestSender(
            new WiberClientOptions { ConnectTimeout = TimeSpan.FromSeconds(30) },
            new ConnectionOptions { Resolve = (_, _) => Task.FromResult<IPAddress[]>([silent.Address, IPAddress.Loopback]) });

        Attempt attempt = await sender.TryAsync(
            ApiRequest.Get("/", timeoutMs: 30_000), new Uri($"http://node.test:{node.Uri.Port}"), _deadline.Token);

        Assert.Null(attempt.Error);
    }

    private RequestSender CreateSender(Func<IPAddress> resolve) => new(
        new WiberClientOptions { Time = _clock, ConnectTimeout = TimeSpan.FromMinutes(2) },
        new ConnectionOptions { Resolve = (_, _) => Task.FromResult<IPAddress[]>([resolve()]) });
}
