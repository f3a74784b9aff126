using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Node.Api.Kafka.Protocol;
using Wiber.UnitTests.Api.OpenApi;
using Wiber.UnitTests.Client.Consuming;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>The first commit of a consumer that reports no start finishes only messages that were fetched.</summary>
public sealed class UnreportedStartTests : IAsyncLifetime
{
    private readonly SingleNode _node = new() { HasAllPorts = true };

    public Task InitializeAsync() => _node.InitializeAsync();

    public Task DisposeAsync() => _node.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Only_a_group_that_reads_from_the_beginning_frees_the_topic(bool isKafka)
    {
        using var client = new WiberClient(_node.Context.Cluster, LongTimeouts.Client);
        await client.CreateTopicAsync(new NewTopic { Topic = "t", DeleteFinished = true });
        await client.PublishAsync("t", [.. Enumerable.Repeat(OutgoingMessage.Text("job"), 3)]);
        using KafkaWire wire = await KafkaWire.ConnectAsync(_node);

        foreach ((string group, long start, long unclaimed) in new[] { ("watch", 3L, 3L), ("late", 1L, 3L), ("work", 0L, 0L) })
        {
            if (isKafka)
            {
                var fetch = new FetchRequest { Topics = [new() { Topic = "t", Partitions = [new() { FetchOffset = start }] }] };
                var commit = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = 3 }] }] };
                await wire.CallAsync<FetchResponse>(FetchRequest.ApiKey, 12, fetch.Write);
                await wire.CallAsync<OffsetCommitResponse>(OffsetCommitRequest.ApiKey, 8, commit.Write);
            }
            else
            {
                await client.FetchAsync("t", FetchStart.At(start));
                await client.CommitAsync(group, new GroupCommit { Offsets = [new() { Topic = "t", Partition = 0, Offset = 3 }] });
            }

            Assert.Equal(unclaimed, (await client.GetTopicAsync("t")).UnclaimedCount);
            Assert.Equal(unclaimed > 0, _node.Context.Broker.ListUnclaimed() is ["t"]);
        }
    }
}
