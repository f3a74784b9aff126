using Wiber.Client.Configuration;
using Wiber.Platform.Security;

namespace Wiber.UnitTests.Client;

/// <summary>
/// Goal: a page of the internet that pointed its name at this machine is known by that name, and nobody else is in the way.
/// </summary>
public sealed class RequestHostTests
{
    private static readonly ClusterConfig Cluster = new(
        "c",
        "/c/cluster.toml",
        "data",
        new RaftOptions(),
        [new NodeConfig { Id = "n1", Host = "wiber1.corp.example", Port = 1 }])
    {
        Security = new SecurityOptions { AllowedHosts = ["wiber.example.org", "host.docker.internal"] },
    };

    [Theory]
    [InlineData("")]
    [InlineData("localhost")]
    [InlineData("LocalHost")]
    [InlineData("localhost.")]
    [InlineData("wiber.localhost")]
    [InlineData("127.0.0.1")]
    [InlineData("[::1]")]
    [InlineData("[::ffff:127.0.0.1]")]
    [InlineData("192.168.1.5")]
    [InlineData("wiber_nodes")]
    [InlineData("my-pc")]
    [InlineData("wiber1.corp.example")]
    [InlineData("Wiber.Example.org")]
    [InlineData("wiber.example.org.")]
    [InlineData("host.docker.internal")]
    public void Names_that_no_stranger_can_point_here_are_answered_to(string host) =>
        Assert.True(RequestHost.IsAllowed(host, Cluster));

    [Theory]
    [InlineData("rebound.example")]
    [InlineData("localhost.rebound.example")]
    [InlineData("127.0.0.1.rebound.example")]
    [InlineData("notlocalhost.example")]
    [InlineData("sub.wiber.example.org")]
    [InlineData("example.org")]
    [InlineData("ai.")]
    public void Others_are_not(string host) => Assert.False(RequestHost.IsAllowed(host, Cluster));
}
