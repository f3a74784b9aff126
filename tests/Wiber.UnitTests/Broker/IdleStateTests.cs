using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker;

/// <summary>Many idle groups, partitions and transactional ids. The trial <c>idle</c> measures what they cost.</summary>
public sealed class IdleStateTests
{
    private const long MinuteUs = 60_000_000;

    private readonly TestLog _log = new();
    private readonly MemoryBrokerStore _store = new();
    private MessageBroker _broker;

    public IdleStateTests()
    {
        _broker = new MessageBroker(_store, _log);
        Apply(new RaiseVersion(ClusterVersion.Conditions, LogIndex.Zero));
        Apply(new CreateTopic("t", TopicConfig.Default));
    }

    [Fact]
    public void The_limit_on_groups_rises_with_the_cluster_version()
    {
        CreateGroups(GroupLimits.LegacyGroupsMax);
        Assert.Equal(GroupStatus.TooManyGroups, Join("new"));

        Upgrade();
        Assert.Equal(GroupStatus.Joined, Join("new"));
        Restart();
        Assert.Equal(GroupStatus.Joined, Join("newer"));
        Apply(new PauseGroup("g9", true));
        Assert.Equal(["new", "newer", "g9", "g0"], _broker.Groups.ListByActivity().Take(4));

        Apply(new DeleteTopic("t"));
        Assert.Equal(["g9", "new", "newer"], _broker.Groups.ListNames());
    }

    [Fact]
    public void Each_group_and_partition_is_in_exactly_one_shard_of_the_digest()
    {
        Upgrade();
        CreateGroups(StateDigest.ObjectsPerShard);
        for (int topic = 0; topic < 16; topic++)
        {
            Apply(new CreateTopic($"wide{topic}", TopicConfig.Default with { Partitions = 256 }));
        }

        StateDigest[] digests = [_broker.TryDigest(_log.LastIndex, 0)!, _broker.TryDigest(_log.LastIndex, 1)!];
        _broker.Checkpoint(_store);
        BrokerState stored = _store.Load();
        int CountDiffering(BrokerState other)
        {
            var state = new AppliedState(other, _store, new ConsumerGroups());
            return digests.Count(digest => digest.Hash != StateDigest.Of(state, digest.Turn, StateDigest.RowsPerSlice).Hash);
        }

        Assert.Equal(Enumerable.Range(0, 17), digests.SelectMany(digest => digest.Topics.Keys).Order());
        Assert.False(digests[1].Supersedes(digests[0]));
        GroupRow[] groups = [stored.Groups.Groups[0] with { Generation = 9 }, .. stored.Groups.Groups.Skip(1)];
        Assert.Equal(1, CountDiffering(stored with { Groups = stored.Groups with { Groups = groups } }));
        Assert.Equal(
            1, CountDiffering(stored with { Partitions = [stored.Partitions[0] with { RecordBytes = 1 }, .. stored.Partitions.Skip(1)] }));
    }

    [Theory]
    [InlineData(false, 0, 200, 200)]
    [InlineData(true, 0, 10, 25)]
    [InlineData(true, 160, 45, 60)]
    public void The_index_of_a_slow_partition_is_as_fine_as_its_retention_needs(bool isUpgraded, int retentionMinutes, int min, int max)
    {
        Apply(new RaiseVersion(isUpgraded ? ClusterVersion.Newest : ClusterVersion.Conditions, LogIndex.Zero));
        Apply(new CreateTopic("slow", TopicConfig.Default with { RetentionMs = retentionMinutes * 60_000L }));
        byte[] otherTraffic = new byte[BrokerLimits.LogBytesPerIndexItem];
        for (int i = 0; i < 200; i++)
        {
            _log.TimestampUs += 2 * MinuteUs;
            _broker.Apply(_log.Append(Proposal.Of(EntryKind.NoOp, otherTraffic)));
            _broker.Apply(_log.AppendMessages("slow", new TestMessage($"{i}")));
        }

        Restart();
        Assert.InRange(_store.Load().OffsetIndex.Count, min, max);
        Assert.Equal(["150"], _broker.Read("slow", 0, 150, 1, 1_000).Payloads());
    }

    [Fact]
    public void A_new_transactional_id_removes_only_the_unused_ones()
    {
        ProducerEpoch Init(string id) => Apply(new InitTransactions(id, ProducerEpoch.None, 1_000)).Transaction!.Producer;

        Array.ForEach(["a-reused", "b", "c"], id => Init(id));
        Apply(new AddToTransaction("a-open", Init("a-open"), [new TopicPartition(0, 0)]));
        Restart();
        _log.TimestampUs += TransactionLimits.IdleUs + MinuteUs;
        Init("a-reused");
        Init("new");

        Assert.Equal(["a-open", "a-reused", "new"], _broker.Transactions.Producers.Select(each => each.Id).Order(StringComparer.Ordinal));
    }

    private ApplyOutcome Apply(BrokerCommand command) => _broker.Apply(_log.AppendCommand(command));

    private void Upgrade() => Apply(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));

    private GroupStatus Join(string group) => Apply(new JoinGroup(group, "m", "", 10_000, ["t"])).Group!.Status;

    private void CreateGroups(int count)
    {
        for (int group = 0; group < count; group++)
        {
            Apply(new ResetOffsets($"g{group}", [new PartitionOffset(new TopicPartition(0, 0), 0)]));
        }
    }

    private void Restart()
    {
        _broker.Checkpoint(_store);
        _broker = new MessageBroker(_store, _log);
    }
}
