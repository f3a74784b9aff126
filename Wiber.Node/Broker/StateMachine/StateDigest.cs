using System.Numerics;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateMachine;

/// <summary>
/// A hash of the replicated state in memory. It must depend only on the applied entries, never on restarts, snapshots or the order
/// of a dictionary. The design is in docs/internals/digests.md.
/// </summary>
/// <param name="Index">The last applied entry.</param>
/// <param name="Turn">Selects the slice. Digests with the same index and turn are comparable.</param>
/// <param name="Slice">What it covers beside the topics and partition bounds of its shard.</param>
/// <param name="Hash">The hash.</param>
/// <param name="Topics">The <see cref="HashRetention"/> of each topic in the shard, by the topic's number.</param>
internal sealed record StateDigest(LogIndex Index, uint Turn, DigestSlice Slice, long Hash, IReadOnlyDictionary<int, long> Topics)
{
    /// <summary>Raise it whenever the same entries get another digest. Nodes compare only digests of one version.</summary>
    public const int Version = 2;

    /// <summary>Applying waits for a digest, so a larger state is hashed in slices.</summary>
    public const int RowsPerSlice = 8_192;

    /// <summary>A digest visits about this many partitions, groups and transactional ids each.</summary>
    public const int ObjectsPerShard = 4_096;

    /// <summary>Identifies the topics, groups and transactional ids that the digest covers.</summary>
    public DigestSlice Shard { get; private init; }

    /// <summary>The topic numbers that the digest covers.</summary>
    public DigestSlice TopicShard { get; private init; }

    public bool IsPartial => Shard.Count > 1 || Slice.Count > 1;

    /// <summary>No entry may be applied during the call.</summary>
    public static StateDigest Of(AppliedState state, uint turn, int rowsPerSlice)
    {
        DigestSlice ShardOf(int objects) => Select(turn, objects / ObjectsPerShard);

        DigestSlice shard = ShardOf(Math.Max(state.Topics.PartitionCount, Math.Max(state.Groups.Count, state.Transactions.Producers.Count)));
        DigestSlice topicShard = ShardOf(state.Topics.PartitionCount);
        TopicState[] topics = Array.FindAll(state.Topics.ToArray(), topic => topicShard.Contains(topic.Number));
        List<ConsumerGroup> groups = state.Groups.FindShard(ShardOf(state.Groups.Count));
        List<TransactionalProducer> producers = state.Transactions.FindShard(ShardOf(state.Transactions.Producers.Count));

        long rows = CountRows(state, topics) + groups.Sum(GroupHash.CountRows) + producers.Count;
        DigestSlice slice = Select(turn / (uint)shard.Count, rows / rowsPerSlice);
        DigestHash hash = HashCluster(state)
            .Add(DigestHash.Sum(topics, topic => HashTopic(topic, slice)))
            .Add(state.Groups.Totals.Hash())
            .Add(DigestHash.Sum(groups, group => GroupHash.Of(group, slice)))
            .Add(DigestHash.Sum(
                producers.Where(producer => slice.Contains(DigestHash.Of(producer.Current.ProducerId).Value)),
                producer => DigestHash.Of().AddBytes(TransactionChanges.Encode(producer))))
            .Add(state.Schedules.Hash(slice))
            .AddBytes(slice.Number == 0 ? TokenCodec.Encode(state.Tokens) : []);
        hash = state.Rewinds.All.Aggregate(hash, (sum, rewind) => sum.Add(rewind.ToUs, rewind.ByUs));
        hash = state.Jobs.RunsHash is { } runs ? hash.Add(runs) : hash;
        return new StateDigest(state.Applied.Index, turn, slice, hash.Value, topics.ToDictionary(topic => topic.Number, HashRetention))
        {
            Shard = shard,
            TopicShard = topicShard,
        };
    }

    /// <summary>Whether this digest covers the same part as an earlier one, or that part no longer exists.</summary>
    public bool Supersedes(StateDigest earlier) => earlier.Shard.Count != Shard.Count
        || (earlier.Shard == Shard && (earlier.Slice == Slice || earlier.Slice.Count != Slice.Count));

    /// <summary>Hashes a topic's identity and the settings that decide which of its messages are removed. Thread-safe.</summary>
    public static long HashRetention(TopicState topic)
    {
        TopicConfig config = topic.Config;
        DigestHash hash = DigestHash.Of(topic.Number, config.RetentionMs, config.RetentionBytes, config.RetentionMessages).Add(topic.Name);
        hash = config.DeletesFinished ? hash.Add(1L) : hash;
        return config.Compaction is { } compaction
            ? hash.Add(compaction.HasRetention ? 1 : 0, compaction.TombstoneRetentionMs, compaction.LagMs).Value
            : hash.Value;
    }

    private static DigestSlice Select(uint turn, long fullParts)
    {
        // A power of two rarely changes, so successive turns reach every part.
        uint count = BitOperations.RoundUpToPowerOf2((uint)fullParts + 1);
        return new DigestSlice((int)(turn % count), (int)count);
    }

    private static long CountRows(AppliedState state, TopicState[] topics) =>
        topics.Sum(topic => topic.Partitions.Sum(partition => partition.DigestRows))
        + state.Transactions.Open.Sum(
            open => (long)open.RangeCount + open.Partitions.Count + (open.StagedBytes / DigestSlice.BytesPerRow))
        + state.Schedules.CountDigestRows()
        + state.Tokens.Revoked.Count
        + (state.Tokens.Tokens.Sum(token => token.Bytes) / DigestSlice.BytesPerRow);

    private static DigestHash HashCluster(AppliedState state)
    {
        ProducerHorizon horizon = state.Horizon;
        ClusterHistory history = horizon.History;
        DigestHash deleted = horizon.Deleted == default ? default : DigestHash.Of().AddBytes(horizon.Deleted.Bytes.Span);
        return deleted.Add((long)state.Applied.Hash, state.ClusterVersion, state.LogBytes, state.Topics.NextNumber, state.Owners.Hash)
            .Add((long)state.Trim.LastRemoved.Value, (long)horizon.RaisedAt.Value, (long)horizon.RaisedId, (long)horizon.DeletionId)
            .Add(history.FirstEpoch, history.EpochShift, (long)history.RestoredTo.Value, (long)history.ParentId, history.ParentFirstEpoch);
    }

    private static DigestHash HashTopic(TopicState topic, DigestSlice slice)
    {
        TopicConfig config = topic.Config;
        DigestHash hash = DigestHash.Of(HashRetention(topic), (long)topic.PartitionsAddedAt.Value)
            .Add(config.Partitions, config.MessageBytesMax, (long)config.Acks, (long)config.KeyHash)
            .Add(config.Kafka.Text);
        foreach (PartitionState partition in topic.Partitions)
        {
            hash = hash.Add(partition.Hash(slice));
        }

        return hash;
    }
}
