using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

internal sealed partial class MessageBroker
{
    /// <summary>Returns the settings of a topic without describing its partitions, or null if it does not exist.</summary>
    public TopicConfig? FindConfig(string topic) => _state.Topics.Find(topic)?.Config;

    /// <summary>Like <see cref="FindTopic"/>, but in constant time, because a publish needs only the number of partitions.</summary>
    public TopicMetadata? FindDestination(string topic) => _state.Topics.Find(topic) is { } found
        ? new TopicMetadata(found.Number, found.Name, found.Config, new LazyPartitionList(found.Partitions))
        : null;

    /// <inheritdoc cref="RetentionPlanner.PlanFinished"/>
    public PartitionBeginning[] PlanFinished(Func<long, Timestamp> findExpired, long defaultAgeMs) =>
        new RetentionPlanner(_state.Topics).PlanFinished(
            Groups, findExpired, defaultAgeMs, _keyExpiry, new JobExpiry(_state.Topics, Jobs, _keyExpiry, findExpired, FindLatestOffset));

    /// <summary><see cref="ConsumerGroups.FindHolds"/> for those of the topics that delete finished messages.</summary>
    public Dictionary<int, TopicHold> FindHolds(IEnumerable<TopicMetadata> topics, Func<string, bool> isVisible) => Groups.FindHolds(
        [.. topics.Where(each => each.Config.DeletesFinished).Select(each => _state.Topics.Find(each.Number)).OfType<TopicState>()],
        isVisible);

    /// <inheritdoc cref="ConsumerGroups.ListUnclaimed"/>
    public string[] ListUnclaimed() => Groups.ListUnclaimed([.. _state.Topics.ToArray().Where(each => each.Config.DeletesFinished)]);

    /// <inheritdoc cref="RiskFinder.Find"/>
    public GroupRisk[] FindRisks(Func<long, PostponedRange?> findPostponed, long logAgeMs, LogIndex sealedThrough) =>
        new RiskFinder(_state.Topics, Groups).Find(findPostponed, logAgeMs, sealedThrough);

    /// <inheritdoc cref="ProducerExpiry.Plan"/>
    public ExpireProducers? PlanProducerExpiry(Func<long, Timestamp> findExpired) => ProducerExpiry.Plan(_state, findExpired);

    /// <summary>Adds the group's start to a commit. If the consumer reports none, no message before its first commit counts as finished.</summary>
    public PartitionOffset AddStart(string group, PartitionOffset commit, long? reported = null) =>
        commit with { StartOffset = reported ?? (commit.Offset > 0 && !Groups.HasOffset(group, commit.Partition) ? commit.Offset : 0) };

    /// <summary>Returns the uncompressed size of a partition's messages, or null if it does not exist.</summary>
    public long? FindPartitionBytes(string topic, int partition) =>
        _state.Topics.Find(topic)?.FindPartition(partition)?.KeptBytes;

    /// <summary>
    /// Returns the ascending offset ranges outside which no message has a producer's timestamp of this time or later.
    /// </summary>
    public (long From, long To)[] FindSearchRanges(string topic, int partition, long timestampUs)
    {
        if (!TryFind(topic, partition, out PartitionState? state, out _))
        {
            return [];
        }

        // A message that was ahead at a rewind counts as written then, whatever its timestamp.
        TimeRewinds rewinds = Rewinds;
        long earliestUs = rewinds.All.Where(each => each.ToUs < timestampUs).Max(each => (long?)each.ToUs + 1) ?? long.MinValue;
        long FindStart(long leadUs) => _reader.FindOffsetByTime(state!, rewinds.ToLog(Math.Max(earliestUs, timestampUs - leadUs)));

        TimestampLead lead = state!.TimestampLead;
        long start = FindStart(PartitionState.TimestampLeadUsMin);
        long leadStart = lead.Us == 0 ? 0 : Math.Max(lead.From, FindStart(lead.Us));
        return [(leadStart, Math.Min(lead.To, start)), (start, long.MaxValue)];
    }
}
