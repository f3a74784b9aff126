using System.Net;
using System.Net.Sockets;
using Wiber.Client.Configuration;
using Wiber.Platform.Security.Accounts;

namespace Wiber.UnitTests.Client.Security;

/// <summary>Goal: the operating system identifies this account's sockets, and whatever it cannot identify is rejected.</summary>
public sealed class AccountRuleTests
{
    private readonly AccountRule _rule = AccountRule.ForClients(CreateConfig(new SecurityOptions()))!;

    [Theory]
    [InlineData("127.0.0.1", "127.0.0.1", false)]
    [InlineData("127.0.0.1", "127.0.0.1", true)]
    [InlineData("::ffff:127.0.0.1", "127.0.0.1", false)]
    [InlineData("::ffff:127.0.0.1", "127.0.0.1", true)]
    [InlineData("::1", "::1", true)]
    public void The_own_account_is_admitted_until_it_closes_its_socket(string listen, string connect, bool isDualModeClient)
    {
        using Socket listener = CreateSocket(isDualMode: listen.Contains(':', StringComparison.Ordinal));
        listener.Bind(new IPEndPoint(IPAddress.Parse(listen), 0));
        listener.Listen();
        using Socket client = CreateSocket(isDualModeClient);
        client.Connect(IPAddress.Parse(connect), ((IPEndPoint)listener.LocalEndPoint!).Port);
        using Socket accepted = listener.Accept();
        (EndPoint? from, EndPoint? to) = (accepted.RemoteEndPoint, accepted.LocalEndPoint);

        Assert.Null(_rule.Check(from, to));
        client.Shutdown(SocketShutdown.Send);
        Assert.Null(_rule.Check(from, to));

        // Linux reports a closed socket as root's. Windows keeps its process until both sides have closed.
        accepted.Dispose();
        client.Dispose();
        Assert.True(SpinWait.SpinUntil(() => _rule.Check(from, to) is { IsAccountKnown: false }, TimeSpan.FromMinutes(1)));
    }

    [Fact]
    public void A_listener_on_the_port_of_a_vanished_client_is_not_that_client()
    {
        using Socket listener = CreateSocket(isDualMode: false);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();

        Assert.NotNull(_rule.Check(listener.LocalEndPoint, new IPEndPoint(IPAddress.Loopback, 1)));
    }

    [Theory]
    [InlineData("192.0.2.7:1", "192.0.2.1:2", true)]
    [InlineData("[::ffff:192.0.2.7]:1", "[::ffff:192.0.2.1]:2", true)]
    [InlineData("192.0.2.1:1", "192.0.2.1:2", false)]
    [InlineData("192.0.2.1:1", "127.0.0.1:2", false)]
    [InlineData("[::ffff:127.0.0.2]:1", "[::ffff:192.0.2.1]:2", false)]
    public void Only_other_hosts_need_no_account(string client, string server, bool isAdmitted) =>
        Assert.Equal(isAdmitted, _rule.Check(IPEndPoint.Parse(client), IPEndPoint.Parse(server)) is null);

    [Theory]
    [InlineData(null, null, false, true, true)]
    [InlineData("tokens", null, false, false, true)]
    [InlineData(null, "secret", false, true, false)]
    [InlineData(null, null, true, false, false)]
    public void Only_its_own_credentials_or_the_setting_open_a_port(
        string? tokens, string? secret, bool allowsAll, bool restrictsClients, bool restrictsPeers)
    {
        ClusterConfig config = CreateConfig(new SecurityOptions { Tokens = tokens, PeerSecret = secret, AllowLocalAccounts = allowsAll });

        Assert.Equal(restrictsClients, AccountRule.ForClients(config) is not null);
        Assert.Equal(restrictsPeers, AccountRule.ForPeers(config, config.Nodes[0]) is not null);
    }

    [Fact]
    public void A_process_that_Windows_hides_is_rejected_with_that_reason() => Assert.Matches(
        "process 7, whose account is hidden.*administrator.*enable tokens", _rule.Check(LocalAccount.OfHiddenProcess(7))?.Reason);

    private static Socket CreateSocket(bool isDualMode) =>
        isDualMode ? new(SocketType.Stream, ProtocolType.Tcp) : new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    private static ClusterConfig CreateConfig(SecurityOptions security) =>
        new("accounts", Path.GetFullPath("cluster.toml"), "data", new RaftOptions(), [new NodeConfig { Id = "n1", Host = "127.0.0.1", Port = 1 }])
        {
            Security = security,
        };
}
