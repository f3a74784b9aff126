using Wiber.Node.Broker;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Api;

public sealed class ReadinessTests(SingleNode node) : IClassFixture<SingleNode>
{
    [Fact]
    public async Task A_new_cluster_has_all_features_as_soon_as_its_leader_is_ready()
    {
        for (int start = 0; start < 3; start++)
        {
            await node.RestartAsync(keepsData: false);

            Assert.Equal(ClusterVersion.Newest, node.Broker.ClusterVersion);
        }
    }
}
