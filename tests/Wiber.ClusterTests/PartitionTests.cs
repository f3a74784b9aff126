using System.Net;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Histories;
using Wiber.Testing.Linearizability;
using Wiber.Testing.Networks;

namespace Wiber.ClusterTests;

/// <summary>
/// Goal: a network that is cut in both directions, in one, or again and again costs nothing that was acknowledged, and never gives
/// two answers. Method: nodes in network namespaces of their own, where what is sent is lost without a word; clients reach all of
/// them, and both checkers of tests/helpers/Wiber.Testing judge what they saw. The long version is `partitions` of tests/Wiber.Trials.
/// </summary>
[Collection(Alone.Name)]
public sealed class PartitionTests
{
    private const int Nodes = 3;
    private const string Topic = "partitioned";

    [NetworkFact]
    public async Task While_the_network_is_cut_publishes_and_linearizable_reads_are_linearizable_and_nothing_is_lost()
    {
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using TestCluster cluster = await TestCluster.StartAsync(Nodes, TestTiming.Product.Raft, surroundings: network.Surroundings);
        await using HistoryLoad history = HistoryLoad.Start(cluster, new HistoryLoadOptions { Lanes = 1 });
        await using PublishLoad load = PublishLoad.Start(cluster, "partitions", publishers: 4, messagesPerSecond: 100);
        var partitions = new PartitionInjector(cluster, network, seed: 1);
        foreach (PartitionKind kind in new[]
        {
            PartitionKind.LeaderBothWays, PartitionKind.LeaderCannotSend, PartitionKind.LeaderCannotHear, PartitionKind.LeaderFlapping,
        })
        {
            await partitions.DoAsync(kind);
            await load.WaitForNewAcknowledgementAsync();
        }

        await history.FinishAsync();
        await load.StopAsync();

        IReadOnlyList<TopicVerdict> verdicts = HistoryChecker.Check(history.Recorder.Operations);
        Assert.Empty(verdicts.SelectMany(verdict => verdict.Anomalies));
        Assert.All(verdicts, verdict => Assert.Equal(LinearizabilityVerdict.Linearizable, verdict.Search.Verdict));
        await cluster.WaitForEqualHashesAsync();
        foreach (string node in cluster.NodeIds)
        {
            IReadOnlyList<Message> messages = await cluster.ReadAllAsync(node, load.Topic);
            Assert.Empty(HistoryCheck.Find(load.Acknowledged, load.Unknown, messages));
        }
    }

    [NetworkFact]
    public async Task A_leader_that_cannot_send_stops_leading_and_acknowledges_nothing()
    {
        // With these timeouts the node still leads when the publish arrives.
        var raft = new RaftOptions { ElectionTimeoutMsMin = 2_000, ElectionTimeoutMsMax = 2_500 };
        using NodeNetwork network = NodeNetwork.Create(Nodes);
        await using TestCluster cluster = await TestCluster.StartAsync(Nodes, raft, surroundings: network.Surroundings);
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);
        string leader = await cluster.WaitForLeaderAsync();
        Assert.Equal(HttpStatusCode.OK, await PublishAsync("before"));
        foreach (string follower in cluster.NodeIds.Where(node => node != leader))
        {
            network.CutOneWay(leader, follower);
        }

        // This status means that the leader appended the message and could not commit it.
        Assert.Equal(HttpStatusCode.GatewayTimeout, await PublishAsync("isolated"));

        await TestCluster.WaitUntilAsync(
            async () => (await cluster.GetStatusesAsync()).Where(status => status.Role == "leader").ToArray() is [var only]
                && only.Node != leader,
            "another node to be the only leader");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await PublishAsync("deposed"));
        await cluster.Client.PublishAsync(Topic, OutgoingMessage.Text("after"));
        network.Heal();
        await cluster.WaitForEqualHashesAsync();
        foreach (string node in cluster.NodeIds)
        {
            Assert.Equal(["before", "after"], (await cluster.ReadAllAsync(node, Topic)).Select(message => message.GetText()));
        }

        async Task<HttpStatusCode> PublishAsync(string text)
        {
            using var body = JsonContent.Create(new { payload = text });
            using HttpResponseMessage response = await http.PostAsync(
                new Uri(cluster.Address(leader).ClientUri, $"/v1/topics/{Topic}/messages"), body);
            return response.StatusCode;
        }
    }
}
