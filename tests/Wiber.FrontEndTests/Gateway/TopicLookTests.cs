using Wiber.Client.Api;
using Wiber.Gateway.Live.Feeds;

namespace Wiber.FrontEndTests.Gateway;

/// <summary>Goal: pages see new messages soon, whatever a node takes to tell of them. Method: answers of slow nodes, and of ones that are behind.</summary>
public sealed class TopicLookTests
{
    [Theory]
    [InlineData(1, 900)]
    [InlineData(100, 2_000)]
    [InlineData(3_000, 5_000)]
    public void An_answer_that_took_long_is_used_for_longer_but_not_for_long(int workMs, int freshMs) =>
        Assert.Equal(freshMs, TopicWatch.FreshFor(TimeSpan.FromMilliseconds(workMs)).TotalMilliseconds);

    [Fact]
    public void A_node_that_is_behind_is_asked_again()
    {
        var topic = new TopicDescription
        {
            Topic = "t",
            MessageCount = 5,
            Partitions = [Partition(0, 3), Partition(1, 2)],
            MessageBytesMax = 1,
            Acks = "quorum",
        };

        Assert.True(DeliveriesFeed.HasAll(new FetchAnswer { Messages = [], Cursor = "7~0-3.1-2" }, topic));
        Assert.False(DeliveriesFeed.HasAll(new FetchAnswer { Messages = [], Cursor = "7~0-3.1-1" }, topic));
    }

    private static PartitionDescription Partition(int partition, long end) =>
        new() { Partition = partition, FirstOffset = 0, EndOffset = end, MessageCount = end };
}
