using System.Net;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests;

public sealed class ReadFailoverTests
{
    /// <summary>A split vote outlasts the follower's wait, so one election may fail the read.</summary>
    private const int ElectionsMax = 4;

    [Fact]
    public async Task A_follower_completes_a_linearizable_read_with_the_next_leader()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.Client.PublishAsync("t", OutgoingMessage.Text("hello"));

        HttpStatusCode status = default;
        for (int i = 0; i < ElectionsMax && status != HttpStatusCode.OK; i++)
        {
            status = await ReadWhileLeaderIsSuspendedAsync(cluster);
        }

        Assert.Equal(HttpStatusCode.OK, status);
    }

    private static async Task<HttpStatusCode> ReadWhileLeaderIsSuspendedAsync(TestCluster cluster)
    {
        await cluster.WaitForAllToFollowAsync();
        string leader = await cluster.WaitForLeaderAsync();
        Uri follower = cluster.Address(cluster.NodeIds.First(node => node != leader)).ClientUri;
        using HttpClient http = cluster.CreateHttpClient(followsRedirects: false);

        await cluster.Node(leader).SuspendAsync();
        using HttpResponseMessage response = await http.GetAsync(new Uri(follower, "/v1/topics/t/messages?consistency=linearizable"));
        await cluster.Node(leader).ResumeAsync();
        return response.StatusCode;
    }
}
