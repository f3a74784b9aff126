using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Topic settings during a rolling upgrade.</summary>
public sealed class OldLeaderTopicTests
{
    [Theory]
    [InlineData(1, "upgrade all nodes")]
    [InlineData(0, "said invalid_topic")]
    [InlineData(null, "said invalid_topic")]
    public async Task A_rejected_setting_asks_for_the_upgrade_only_if_the_cluster_is_known_to_be_older(int? versionsBehind, string expected)
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync((context, _) =>
            context.Request.Path == "/v1/status" && versionsBehind is { } behind
                ? FakeApiNode.VersionAsync(context, ClusterFeature.GroupRetention.Since - behind)
                : FakeApiNode.ProblemAsync(context, 400, "invalid_topic"));
        using var client = new WiberClient([node.Uri], LongTimeouts.Client);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => client.AlterTopicAsync("t", new TopicSettings { DeleteFinished = true }));

        Assert.EndsWith(expected, error.Detail, StringComparison.Ordinal);
    }
}
