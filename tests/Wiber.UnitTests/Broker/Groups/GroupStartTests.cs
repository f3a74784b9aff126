using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker.Groups;

/// <summary>
/// Goal: no group passes over what was written into partitions that came after it, whatever its consumers say of where to begin.
/// Method: topics are made and grown while members are there and while they are away.
/// </summary>
public sealed class GroupStartTests
{
    private readonly GroupBench _bench = new();

    [Fact]
    public void Partitions_that_came_while_the_group_was_away_are_read_from_their_first_message()
    {
        _bench.CreateTopic("t", 1, endOffset: 5);
        _bench.Join("a", "t");
        _bench.Commit("a", new PartitionOffset(_bench.Find("t", 0), 5));
        _bench.Leave("a");
        _bench.GrowTopic("t", 3);
        _bench.Topics.SetBounds(_bench.Find("t", 1), 0, 7);

        (int, long?, long)[] partitions = [(0, 5, 0), (1, null, 7), (2, null, 0)];
        Assert.Equal(partitions, DescribePartitions());
        _bench.Join("b", "t");
        Assert.Equal([5, 0, 0], Starts("b"));
        Assert.Equal(partitions, DescribePartitions());
    }

    [Fact]
    public void Partitions_and_topics_that_come_while_the_group_is_there_are_read_from_their_first_message()
    {
        _bench.CreateTopic("t", 1, endOffset: 5);
        _bench.Join("a", "t", "later");
        _bench.GrowTopic("t", 2);
        _bench.CreateTopic("later", 1, endOffset: 1);

        Assert.Equal([null, 0, 0], Starts("a"));
    }

    [Fact]
    public void Where_to_begin_in_what_was_there_before_the_group_is_up_to_its_consumers()
    {
        _bench.CreateTopic("t", 2, endOffset: 5);
        _bench.GrowTopic("t", 3);
        _bench.Join("a", "t");
        Assert.Equal([null, null, null], Starts("a"));

        // All that were made with the one that it committed in were there too.
        _bench.Commit("a", new PartitionOffset(_bench.Find("t", 0), 1));
        _bench.Leave("a");
        _bench.Join("b", "t");
        Assert.Equal([1, null, 0], Starts("b"));
    }

    [Fact]
    public void A_topic_that_was_made_again_while_the_group_was_away_is_a_new_one()
    {
        _bench.CreateTopic("kept", 1, endOffset: 5);
        _bench.CreateTopic("t", 1, endOffset: 5);
        _bench.Join("a", "t", "kept");
        _bench.Commit("a", new PartitionOffset(_bench.Find("t", 0), 5), new PartitionOffset(_bench.Find("kept", 0), 5));
        _bench.Leave("a");
        _bench.DeleteTopic("t");
        _bench.CreateTopic("t", 1, endOffset: 1);

        _bench.Join("b", "t", "kept");

        Assert.Equal([5, null], Starts("b"));
    }

    private IEnumerable<long?> Starts(string member) =>
        _bench.Groups.FindAssignment("g", member)!.Partitions.Select(each => each.Committed?.Offset);

    private IEnumerable<(int Partition, long? Committed, long Lag)> DescribePartitions() =>
        _bench.Describe().Partitions.Select(each => (each.Partition.Partition, each.Committed?.Offset, each.Lag));
}
