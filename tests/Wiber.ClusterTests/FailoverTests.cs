using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Processes;
using Wiber.Testing;

namespace Wiber.ClusterTests;

/// <summary>
/// Real node processes under load, killed without warning. Method: publishers write down what was acknowledged; afterwards every
/// node's messages are compared with that.
/// The long version of these tests is tests/Wiber.Trials.
/// </summary>
[Collection(Alone.Name)]
public sealed class FailoverTests
{
    private const string Topic = "failover";

    [Fact]
    public async Task Killing_the_leader_loses_doubles_and_reorders_nothing()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(raft: TestTiming.Product.Raft);
        await using PublishLoad load = PublishLoad.Start(cluster, Topic, publishers: 8, messagesPerSecond: 500);
        for (int round = 0; round < 3; round++)
        {
            await load.WaitForMoreAsync(200);
            string leader = await cluster.WaitForLeaderAsync();
            await cluster.Node(leader).KillAsync();
            await load.WaitForNewAcknowledgementAsync();
            await cluster.Node(leader).StartAsync();
        }

        await load.WaitForMoreAsync(200);
        await load.StopAsync();
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    [Fact]
    public async Task Killing_all_nodes_at_once_loses_nothing_that_was_acknowledged()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(raft: TestTiming.Product.Raft);
        await using PublishLoad load = PublishLoad.Start(cluster, Topic, publishers: 8);
        await load.WaitForMoreAsync(1_000);
        await cluster.KillAllAsync();
        await cluster.StartAllAsync();
        await load.WaitForMoreAsync(100);
        await load.StopAsync();
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    [Fact]
    public async Task A_suspended_leader_is_replaced_and_its_comeback_changes_nothing()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(raft: TestTiming.Product.Raft);
        await using PublishLoad load = PublishLoad.Start(cluster, Topic, publishers: 4, messagesPerSecond: 200);
        await load.WaitForMoreAsync(50);
        string leader = await cluster.WaitForLeaderAsync();
        await cluster.Node(leader).SuspendAsync();
        await load.WaitForNewAcknowledgementAsync();
        await cluster.Node(leader).ResumeAsync();
        await load.WaitForMoreAsync(50);
        await load.StopAsync();
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    [Fact]
    public async Task A_node_that_was_away_catches_up_from_the_log_on_disk()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string away = cluster.NodeIds.First(id => id != leader);
        await cluster.Node(away).KillAsync();

        // More than a node keeps in memory, so that the leader has to read it back from its disk.
        var filler = OutgoingMessage.Text(new string('x', 512 * 1024));
        for (int batch = 0; batch < 12; batch++)
        {
            await cluster.Client.PublishAsync(Topic, Enumerable.Repeat(filler, 8).ToList());
        }

        await cluster.Node(away).StartAsync();
        await cluster.WaitForEqualHashesAsync();
        Assert.Equal(96, (await cluster.ReadAllAsync(away, Topic)).Count);
    }

    [Fact]
    public async Task Many_broken_connections_do_not_slow_down_the_next_election()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        string leader = await cluster.WaitForLeaderAsync();
        string restless = cluster.NodeIds.First(id => id != leader);
        for (int round = 0; round < 5; round++)
        {
            await cluster.Node(restless).KillAsync();
            await cluster.Node(restless).StartAsync();
        }

        // Followers are silent to each other, so what a broken connection leaves behind would take the votes of the next
        // election.
        await cluster.WaitForCatchUpAsync();
        await cluster.WaitForConnectionsAsync();
        long term = (await cluster.GetStatusesAsync()).Max(status => status.Term);
        await cluster.Node(leader).KillAsync();
        await cluster.WaitForLeaderAsync();
        long next = (await cluster.GetStatusesAsync()).Max(status => status.Term);

        // Where both campaigned in the same moment, which a busy machine can bring about, no vote was lost.
        bool isSplit = cluster.NodeIds.Where(id => id != leader).All(id => HasCampaigned(cluster.Address(id), term + 1));
        Assert.Equal(isSplit ? term + 2 : term + 1, next);
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_acknowledged_and_what_was_refused_never_appears()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(raft: TestTiming.Product.Raft);
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("before"));
        string leader = await cluster.WaitForLeaderAsync();
        string[] others = [.. cluster.NodeIds.Where(id => id != leader)];
        await Task.WhenAll(others.Select(id => cluster.Node(id).KillAsync()));

        using Client.WiberClient impatient = cluster.CreateClient(TimeSpan.FromSeconds(3));
        WiberApiException refusal = await Assert.ThrowsAsync<WiberApiException>(
            () => impatient.PublishAsync(Topic, OutgoingMessage.Text("lonely")));

        await Task.WhenAll(others.Select(id => cluster.Node(id).StartAsync()));
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("after"));
        await cluster.WaitForEqualHashesAsync();
        string[] stored = [.. (await cluster.ReadAllAsync(leader, Topic)).Select(message => message.GetText())];

        // "Unknown" is an honest answer here and allows both; a definite refusal does not.
        string[] withLonely = ["before", "lonely", "after"];
        Assert.True(
            stored.SequenceEqual(["before", "after"]) || (refusal.Code == "outcome_unknown" && stored.SequenceEqual(withLonely)),
            $"{refusal.Code}, then stored: {string.Join(", ", stored)}");
    }

    [Fact]
    public async Task Under_load_without_a_fault_there_is_not_one_election()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        NodeStatus[] before = await cluster.GetStatusesAsync();
        await using PublishLoad load = PublishLoad.Start(cluster, Topic, publishers: 64);
        while (load.AcknowledgedCount < 20_000)
        {
            await load.WaitForMoreAsync(1_000);
        }

        await load.StopAsync();
        NodeStatus[] after = await cluster.GetStatusesAsync();

        Assert.True(
            before.Max(status => status.Term) == after.Max(status => status.Term),
            string.Join('\n', cluster.NodeIds.SelectMany(id => cluster.LogLines(id, "STATE ->")).OrderDescending(StringComparer.Ordinal)));
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    [Fact]
    public async Task A_stopped_leader_hands_over()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using PublishLoad load = PublishLoad.Start(cluster, Topic, publishers: 4, messagesPerSecond: 200);
        await load.WaitForMoreAsync(100);
        string leader = await cluster.WaitForLeaderAsync();
        await cluster.Node(leader).StopAsync();
        await load.WaitForNewAcknowledgementAsync();
        await load.StopAsync();

        await cluster.WaitForLogAsync(leader, "stopping");
        Assert.Contains(
            cluster.NodeIds.SelectMany(id => cluster.LogLines(id, "CANDIDATE")),
            line => line.Contains("is transferring leadership", StringComparison.Ordinal));
        await cluster.Node(leader).StartAsync();
        await LoadOutcome.AssertNothingWentWrongAsync(cluster, load);
    }

    private static bool HasCampaigned(NodeConfig node, long term) => File
        .ReadAllText(NodeFiles.ConsoleLog(node.DataDirectory))
        .Contains($"STATE -> CANDIDATE (term {term})", StringComparison.Ordinal);
}
