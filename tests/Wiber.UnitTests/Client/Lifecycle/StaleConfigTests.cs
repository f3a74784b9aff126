using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.UnitTests.Client.Lifecycle;

/// <summary>Goal: an outdated cluster.toml stops no cluster. Method: given statuses, in a folder with the data of n1.</summary>
public sealed class StaleConfigTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-stale-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Running_nodes_that_the_file_omits_are_named()
    {
        var config = new ClusterConfig(
            "stale", Path.Combine(_folder.FullName, "cluster.toml"), "data", new RaftOptions(), FreePorts.PickNodes(1));
        foreach (string id in (string[])["n1", "n2", "n3"])
        {
            NodePidFiles.OfThisProcess(id, id == "n3" ? "other" : config.Name)
                .Write(Directory.CreateDirectory(Path.Combine(config.DataDirectory, id)).FullName);
        }

        var member = new ClusterNodeStatus { Id = "n4", Url = "far", State = "up", Role = "follower" };
        var status = new ClusterStatus { Nodes = [member, member with { Id = "n5", State = "down", Role = null }] };

        Assert.Equal(
            ["n4 is still running (far)", $"n2 is still running (pid {Environment.ProcessId})"],
            StaleConfig.DescribeUnlisted(config, status).Select(line => line.Split(',')[0]));
    }

    [Theory]
    [InlineData("", "", "accepted")]
    [InlineData("n2", "", "accepted")]
    [InlineData("n1", "", "n1 was removed or replaced")]
    [InlineData("", "n1", "n1 was removed or replaced")]
    [InlineData("", "n2", "n2 runs at new, but cluster.toml lists old")]
    public void A_retired_host_and_an_old_address_are_rejected(string removed, string moved, string expected)
    {
        var config = new ClusterConfig(
            "stale", Path.Combine(_folder.FullName, "cluster.toml"), "data", new RaftOptions(), FreePorts.PickNodes(2));
        Directory.CreateDirectory(config.Nodes[0].DataDirectory);
        File.WriteAllText(NodeFiles.Identity(config.Nodes[0].DataDirectory), "");
        IEnumerable<ClusterNodeStatus> nodes = config.Nodes.Select(node => new ClusterNodeStatus
        {
            Id = node.Id,
            Url = "new",
            State = "up",
            Member = node.Id != removed,
            ConfiguredUrl = node.Id == moved ? "old" : null,
        });

        Exception? error = Record.Exception(() => StaleConfig.RequireCurrentToStop(config, new ClusterStatus { Nodes = [.. nodes] }));

        Assert.Contains(expected, error?.Message ?? "accepted", StringComparison.Ordinal);
    }
}
