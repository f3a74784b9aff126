using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Configuration;
using Wiber.Node.Host;

namespace Wiber.UnitTests.Host;

/// <summary>A Windows service that starts before its network listens on the real address. The resolver is scripted.</summary>
public sealed class ListenAddressesTests : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(1));

    public void Dispose() => _deadline.Dispose();

    [Theory]
    [InlineData(true, "fe80::1 192.0.2.1")]
    [InlineData(false, "fe80::1 169.254.0.1")]
    public async Task Only_a_Windows_service_waits_while_its_addresses_are_link_local(bool isService, string expected)
    {
        ListenAddresses listen = Create(isService, "fe80::1 169.254.0.1", "fe80::1 192.0.2.1");

        IPAddress[]? addresses = await listen.WaitAsync(Task.Delay(Timeout.Infinite, _deadline.Token), NullLogger.Instance);

        Assert.Equal(Parse(expected), addresses);
    }

    [Theory]
    [InlineData(true, "192.0.2.1")]
    [InlineData(false, null)]
    public async Task Only_a_Windows_service_reports_a_routable_address_that_appears_later(bool isService, string? expected)
    {
        ListenAddresses listen = Create(isService, "2001:db8::1 fe80::1 ::1", "2001:db8::1 192.0.2.1");

        Assert.Equal(expected, (await listen.WatchAsync(Parse("2001:db8::1"), _deadline.Token))?.ToString());
    }

    private static IPAddress[] Parse(string addresses) => Array.ConvertAll(addresses.Split(' '), IPAddress.Parse);

    private static ListenAddresses Create(bool isService, params string[] lookups)
    {
        var results = new Queue<string>(lookups);
        var node = new NodeConfig { Id = "n1", Host = "node.test", Port = 9101, PeerPort = 10101 };
        var cluster = new ClusterConfig("boot", "missing.toml", "data", new RaftOptions(), [node]);
        return new ListenAddresses(cluster.FilePath, cluster, node, hasLauncher: false)
        {
            IsWindowsService = isService,
            Resolve = _ => Task.FromResult(Parse(results.Dequeue())),
            IsLocal = _ => true,
        };
    }
}
