using System.Net;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Fixtures.Client.Consuming;
using Wiber.Fixtures.Client.Failover;
using Wiber.Platform.Processes;
using Wiber.Protocol.Processes;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>
/// Goal: a client whose data folder is here never works on another cluster that listens on the ports of its own, and never
/// refuses its own. Method: folders with the numbers that nodes give them, and scripted nodes that say whose members they know.
/// </summary>
public sealed class OtherClusterTests : IDisposable
{

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-other-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Another_cluster_gets_no_request_and_is_told_of()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        ClusterConfig config = Describe(node.Uri);
        GiveDisk(config, "n1", "a1");
        using var client = new WiberClient(config, LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => client.PublishAsync("t", OutgoingMessage.Text("m")));

        Assert.Equal("other_cluster", error.Code);
        Assert.Equal($"n1's address {node.Uri.Authority} is used by a node of another cluster", error.Detail);
        Assert.All(node.Requests, request => Assert.Equal("/v1/status", request.Target));

        // Paths are for whoever is on this machine: servers pass the message and the detail on.
        Assert.DoesNotContain(_folder, error.Message, StringComparison.Ordinal);
        Assert.Contains(config.FilePath, error.LocalMessage, StringComparison.Ordinal);
        Assert.Contains(config.FilePath, error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_the_status_its_nodes_are_down_and_the_reason_is_there()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        ClusterConfig config = Describe(node.Uri, PublishTests.DeadNodes(1)[0]);
        GiveDisk(config, "n1", "a1");
        using var client = new WiberClient(config, LongTimeouts.Client);

        ClusterStatus status = await client.GetClusterStatusAsync();

        Assert.Equal((null, "down", "down"), (status.Leader, status.Nodes[0].State, status.Nodes[1].State));
        Assert.Null(status.Nodes[1].Problem);
        Assert.StartsWith("n1: another cluster is using the address", Assert.Single(status.FindProblems()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("one member is known: others were lost, added and removed since", """{"role":"leader","members":[M1,F1,F2]}""")]
    [InlineData("a node that waits knows an old membership at best", """{"role":"waiting","members":[F1,F2]}""")]
    [InlineData("a cluster that is not founded yet has no members", """{"role":"candidate","members":[]}""")]
    [InlineData("a node from before there were members", """{"role":"leader"}""")]
    [InlineData("something else", "[]")]
    [InlineData("something else", "no json")]
    public async Task What_may_be_its_own_is_not_refused(string why, string status)
    {
        string answer = status
            .Replace("{", "{\"node\":\"n1\",\"term\":1,", StringComparison.Ordinal)
            .Replace("M1", Member("a1"), StringComparison.Ordinal)
            .Replace("F1", Member("f1"), StringComparison.Ordinal)
            .Replace("F2", Member("f2"), StringComparison.Ordinal);
        await using FakeApiNode node = await StartAsync(answer);
        ClusterConfig config = Describe(node.Uri);
        GiveDisk(config, "n1", "a1");
        using var client = new WiberClient(config, LongTimeouts.Client);

        Assert.True((await client.PublishAsync("t", OutgoingMessage.Text("m"))).Offset == 0, why);
    }

    [Fact]
    public async Task A_node_that_wants_another_token_is_asked_all_the_same()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.ProblemAsync(context, 401, "unauthorized"));
        ClusterConfig config = Describe(node.Uri);
        GiveDisk(config, "n1", "a1");
        using var client = new WiberClient(config, LongTimeouts.Client);

        Assert.Equal("unauthorized", (await Assert.ThrowsAsync<WiberApiException>(() => client.GetTopicsAsync())).Code);
    }

    [Fact]
    public async Task Without_a_folder_whoever_answers_is_taken()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        using var client = new WiberClient(Describe(node.Uri), LongTimeouts.Client);

        Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("m"))).Offset);
        Assert.Equal("/v1/topics/t/messages", Assert.Single(node.Requests).Target);
    }

    [Fact]
    public async Task A_node_whose_folder_is_elsewhere_is_not_judged_by_that_of_another_one()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        Uri[] dead = PublishTests.DeadNodes(2);
        ClusterConfig config = Describe(node.Uri, dead[0], dead[1]);

        // A new folder, of which the others may not have heard.
        GiveDisk(config, "n2", "a2");
        using var client = new WiberClient(config, LongTimeouts.Client);

        Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("m"))).Offset);
    }

    [Fact]
    public async Task A_node_whose_folder_was_lost_is_judged_by_those_of_most_others()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        Uri[] dead = PublishTests.DeadNodes(2);
        ClusterConfig config = Describe(node.Uri, dead[0], dead[1]);
        GiveDisk(config, "n2", "a2");
        GiveDisk(config, "n3", "a3");
        using var client = new WiberClient(config, FakeTimeouts.Skipping);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(() => client.GetTopicsAsync());

        Assert.Equal("unreachable", error.Code);
        Assert.Contains($"{node.Uri.Authority} is used by a node of another cluster", error.Detail, StringComparison.Ordinal);
        Assert.Contains(config.FilePath, error.LocalMessage, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_process_of_the_folder_at_the_address_is_asked_nothing_more()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        ClusterConfig config = Describe(node.Uri);
        GiveDisk(config, "n1", "a1");
        string directory = config.Nodes[0].DataDirectory;
        NodePidFile process = NodePidFiles.OfThisProcess("n1", "c");
        (process with { DataDirectory = directory, Url = node.Uri.GetLeftPart(UriPartial.Authority) }).Write(directory);
        using var client = new WiberClient(config, LongTimeouts.Client);

        await client.PublishAsync("t", OutgoingMessage.Text("m"));

        Assert.Equal("/v1/topics/t/messages", Assert.Single(node.Requests).Target);
    }

    [Fact]
    public async Task A_process_of_the_folder_at_another_address_does_not_vouch_for_this_one()
    {
        await using FakeApiNode node = await StartAsync(Members("f0"));
        ClusterConfig config = Describe(node.Uri);
        GiveDisk(config, "n1", "a1");
        string directory = config.Nodes[0].DataDirectory;
        (NodePidFiles.OfThisProcess("n1", "c") with { DataDirectory = directory, Url = "http://127.0.0.1:1" }).Write(directory);
        using var client = new WiberClient(config, LongTimeouts.Client);

        Assert.Equal("other_cluster", (await Assert.ThrowsAsync<WiberApiException>(() => client.GetTopicsAsync())).Code);
    }

    [Fact]
    public async Task Calls_go_past_it_to_the_nodes_that_are_its_own()
    {
        await using FakeApiNode other = await StartAsync(Members("f0"));
        await using FakeApiNode own = await StartAsync(Members("a2"));
        ClusterConfig config = Describe(other.Uri, own.Uri);
        GiveDisk(config, "n1", "a1");
        GiveDisk(config, "n2", "a2");
        using var client = new WiberClient(config, LongTimeouts.Client);

        Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("m"))).Offset);
        Assert.DoesNotContain(other.Requests, request => request.Target != "/v1/status");
    }

    [Fact]
    public async Task A_client_that_lives_on_finds_out_that_another_cluster_took_the_port()
    {
        FakeApiNode own = await StartAsync(Members("a1"));
        ClusterConfig config = Describe(own.Uri);
        GiveDisk(config, "n1", "a1");
        using var client = new WiberClient(config, FakeTimeouts.Skipping);
        await client.PublishAsync("t", OutgoingMessage.Text("m"));
        int port = own.Uri.Port;
        await own.DisposeAsync();

        await using FakeApiNode other = await StartAsync(Members("f0"), port);

        Assert.Equal(
            "other_cluster",
            (await Assert.ThrowsAsync<WiberApiException>(() => client.PublishAsync("t", OutgoingMessage.Text("m")))).Code);
        Assert.DoesNotContain(other.Requests, request => request.Target != "/v1/status");
    }

    private static string Member(string disk) =>
        $$"""{"id":"m{{disk}}","disk":"{{disk}}","role":"voter","host":"h","port":1,"peerPort":2}""";

    private static string Members(string disk) => $$"""{"node":"n1","role":"leader","term":1,"members":[{{Member(disk)}}]}""";

    private static Task<FakeApiNode> StartAsync(string status, int port = 0) => FakeApiNode.StartAsync(
        (context, _) => context.Request.Path == "/v1/status"
            ? FakeApiNode.JsonAsync(context, status)
            : FakeApiNode.StoredAsync(context),
        port);

    private static void GiveDisk(ClusterConfig config, string node, string disk)
    {
        string directory = config.FindNode(node)!.DataDirectory;
        Directory.CreateDirectory(directory);
        File.WriteAllText(NodeFiles.Identity(directory), $"wiber-identity 2 0\ncluster=c\nnode={node}\ngroup=1\ndisk={disk}\n");
    }

    private ClusterConfig Describe(params Uri[] nodes) => new(
        "c",
        Path.Combine(_folder, "cluster.toml"),
        "data",
        new RaftOptions(),
        nodes.Select((address, i) => new NodeConfig
        {
            Id = $"n{i + 1}",
            Host = IPAddress.Loopback.ToString(),
            Port = address.Port,
        }));
}
