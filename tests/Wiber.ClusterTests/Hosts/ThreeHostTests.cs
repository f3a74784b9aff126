using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests.Hosts;

/// <summary>
/// Goal: a cluster on three hosts survives network faults that close no connection, and reports them. Method: a
/// <see cref="HostedCluster"/> with the CLI on a fourth host. The tests print the time to resume and do not assert it.
/// </summary>
[Collection(Alone.Name)]
public sealed class ThreeHostTests(ITestOutputHelper output)
{
    private const int Nodes = 3;

    [NetworkFact]
    public async Task A_follower_returns_at_a_new_address_and_then_the_leader_is_killed()
    {
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using var cluster = new HostedCluster(network);
        await cluster.StartAsync();
        await using var traffic = new CliTraffic(cluster);
        await traffic.StartAsync();
        string leader = await cluster.WaitUntilHealthyAsync();
        string follower = cluster.NodeIds.First(node => node != leader);

        network.Move(follower);
        await cluster.Node(follower).KillAsync();
        await cluster.Node(follower).StartAsync();
        await cluster.Node(leader).KillAsync();

        output.WriteLine($"follower moved, leader killed: {await traffic.MeasureResumeAsync()}");
        await traffic.VerifyAsync();
    }

    [NetworkFact]
    public async Task The_leader_is_isolated_in_each_direction()
    {
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using var cluster = new HostedCluster(network);
        await cluster.StartAsync();
        await using var traffic = new CliTraffic(cluster);
        await traffic.StartAsync();
        foreach ((string fault, bool isInbound, bool isOutbound, bool includesClient) in new[]
        {
            ("inbound packets of the nodes", true, false, false),
            ("outbound packets to the nodes", false, true, false),
            ("all packets between it and the nodes", true, true, false),
            ("all packets, also those of the client", true, true, true),
        })
        {
            string leader = await cluster.WaitUntilHealthyAsync();
            string[] followers = [.. cluster.NodeIds.Where(node => node != leader)];
            foreach (string other in includesClient ? [.. followers, NodeNetwork.ClientHost] : followers)
            {
                if (isInbound)
                {
                    network.CutOneWay(other, leader);
                }

                if (isOutbound)
                {
                    network.CutOneWay(leader, other);
                }
            }

            output.WriteLine($"the leader loses {fault}: {await traffic.MeasureResumeAsync()}");
            await WaitForLinksAsync(cluster, leader, []);
            await WaitForLinksAsync(cluster, followers[0], [followers[1]]);
            network.Heal();
        }

        await cluster.WaitUntilHealthyAsync();
        await traffic.VerifyAsync();
    }

    [NetworkFact]
    public async Task Nodes_connect_with_a_slow_name_server_and_doctor_finds_a_dead_link_between_followers()
    {
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using var cluster = new HostedCluster(network);
        network.Names.Delay = TimeSpan.FromMilliseconds(1_500);
        string leader = await cluster.StartAsync();
        network.Names.Delay = TimeSpan.Zero;
        string[] followers = [.. cluster.NodeIds.Where(node => node != leader)];

        network.CutOneWay(followers[0], followers[1]);

        await WaitForLinksAsync(cluster, followers[0], [leader]);
        await WaitForLinksAsync(cluster, followers[1], [leader]);

        // On a busy machine, doctor may get no response from a node in time.
        await TestCluster.WaitUntilAsync(
            async () =>
            {
                ProgramRun doctor = await ProgramRun.OfAsync(
                    CliTraffic.CliOf(cluster), ["doctor", .. cluster.CliOptions], null, TimeSpan.FromSeconds(60));
                output.WriteLine(doctor.Output);
                Assert.DoesNotContain("cluster can tolerate", doctor.Output, StringComparison.Ordinal);
                return doctor.Output.Contains("one more node failure would stop the cluster", StringComparison.Ordinal);
            },
            "doctor to report that there is no margin");
        network.Heal();
        await cluster.WaitUntilHealthyAsync();
    }

    [NetworkFact]
    public async Task A_node_waits_until_its_own_name_resolves()
    {
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using var cluster = new HostedCluster(network);
        network.Names.Remove(NodeNetwork.NameOf("n1"));

        Task<int> start = cluster.Node("n1").StartAsync();

        await TestCluster.WaitUntilAsync(
            () => Task.FromResult(start.IsCompleted || cluster.ReadLog("n1").Contains("cannot be resolved", StringComparison.Ordinal)),
            "the warning");
        network.Names.Set(NodeNetwork.NameOf("n1"), network.AddressOf("n1"));
        await start;
        Assert.NotNull(await cluster.GetStatusAsync("n1"));
    }

    private static Task WaitForLinksAsync(HostedCluster cluster, string node, string[] peers) => TestCluster.WaitUntilAsync(
        async () => await cluster.GetStatusAsync(node) is { } status && HostedCluster.ConnectedPeers(status).SequenceEqual(peers),
        $"{node} to report links to [{string.Join(", ", peers)}] only");
}
