using Wiber.Client;
using Wiber.Client.Api;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>Topic settings during a rolling upgrade.</summary>
public sealed class OldLeaderTopicTests
{
    [Fact]
    public async Task A_setting_that_the_leader_does_not_know_asks_for_the_upgrade()
    {
        await using FakeApiNode old = await FakeApiNode.StartAsync((context, _) => FakeApiNode.JsonAsync(
            context, """{"status":400,"code":"invalid_topic","detail":"expected {\"topic\", \"partitions\"?}"}""", 400));
        using var client = new WiberClient([old.Uri]);

        WiberApiException error = await Assert.ThrowsAsync<WiberApiException>(
            () => client.AlterTopicAsync("t", new TopicSettings { DeleteFinished = true }));

        Assert.Contains("upgrade all nodes", error.Detail, StringComparison.Ordinal);
    }
}
