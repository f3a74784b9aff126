using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Fixtures.Client.Failover;

namespace Wiber.UnitTests.Client.Failover;

/// <summary>How the client finds the oldest unfinished message of a group when reads fail.</summary>
public sealed class BacklogTests
{
    [Fact]
    public async Task The_oldest_message_is_omitted_while_its_archive_is_unavailable()
    {
        await using FakeApiNode node = await FakeApiNode.StartAsync(
            (context, _) => FakeApiNode.ProblemAsync(context, 503, WiberErrorCodes.ArchiveUnavailable));
        using var client = new WiberClient([node.Uri], FakeTimeouts.Skipping);
        var group = new GroupDescription
        {
            Group = "g",
            State = "empty",
            Generation = 1,
            Lag = 1,
            Members = [],
            Partitions = [new GroupPartition { Topic = "t", Partition = 0, EndOffset = 1, Lag = 1 }],
        };

        Assert.Null(await client.FindOldestUnfinishedAsync(group));
        Assert.NotEmpty(node.Requests);
    }
}
