using Wiber.Admin.Configuration;
using Wiber.Admin.Diagnostics.Alerts;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Protocol.Transport;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>A watcher names another cluster as such, and follows it only when cluster.toml records its id.</summary>
public sealed class WatcherClusterIdTests : IDisposable
{
    private const string Restored = "00000000000000b2";

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-watcher-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Another_cluster_is_reported_until_the_operator_accepts_it()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
        {
            context.Response.Headers[RouteHeaders.ClusterId] = $"shop/{Restored}";
            context.Response.Headers[RouteHeaders.Node] = "n1";
            return context.Request.Headers[RouteHeaders.ClusterId] == "shop/00000000000000a1"
                ? FakeApiNode.ProblemAsync(context, 421, WiberErrorCodes.OtherCluster)
                : FakeApiNode.JsonAsync(context, """{"cluster":"shop","node":"n1","role":"leader","term":1}""");
        });
        string path = Path.Combine(_folder, ClusterConfig.DefaultFileName);
        await File.WriteAllTextAsync(path, $"""
            [cluster]
            name = "shop"
            id = "00000000000000a1"

            [[node]]
            id = "n1"
            host = "{node.Uri.Host}"
            port = {node.Uri.Port}
            peer_port = 1
            """);
        using var reader = new ProblemReader(ClusterConfig.Load(path), [], LongTimeouts.Client, new ConsoleAdvice());

        await reader.ReadAsync(default);
        ProblemList rejected = await reader.ReadAsync(default);
        ClusterConfigEditor.SetId(path, Restored);
        await reader.ReadAsync(default);
        ProblemList accepted = await reader.ReadAsync(default);

        Assert.Equal("the nodes that respond belong to another cluster", rejected.Problems[0].Message);
        Assert.Equal(1, accepted.Term);
    }
}
