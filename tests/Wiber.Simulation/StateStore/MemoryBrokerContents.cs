using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>All rows of a store in memory.</summary>
internal sealed class MemoryBrokerContents
{
    public RollingHash Applied { get; set; } = RollingHash.Start;

    public int ClusterVersion { get; set; } = Node.Broker.ClusterVersion.First;

    public long LogBytes { get; set; }

    public LogTrim Trim { get; set; }

    public int NextTopic { get; set; }

    public SortedDictionary<int, TopicRow> Topics { get; } = [];

    public SortedDictionary<(int Topic, int Partition), PartitionRow> Partitions { get; } = [];

    public SortedDictionary<(int Topic, int Partition, LogIndex Index), OffsetIndexRow> OffsetIndex { get; } = [];

    public SortedDictionary<(int Topic, int Partition, LogIndex Index), SkippedRow> Skipped { get; } = [];

    public SortedSet<(int Topic, int Partition, long Offset)> Holes { get; } = [];

    public Dictionary<MessageIdKey, MessagePlace> MessageIds { get; } = new(MessageIdComparer.Instance);

    public SortedDictionary<(int Topic, int Partition, ulong ProducerId), ProducerRow> Producers { get; } = [];

    public ProducerHorizon Horizon { get; set; }

    public SortedDictionary<(int Topic, int Partition, ulong ProducerId), RecordProducerRow> RecordProducers { get; } = [];

    public MemoryGroupContents Groups { get; } = new();

    public SortedDictionary<(int Topic, int Partition, long Block), FieldFilterRow> FieldFilters { get; } = [];

    public SortedDictionary<(int Topic, int Partition), OpenBlockRow> OpenBlocks { get; } = [];

    public Dictionary<KeyHash, KeyPlace> Keys { get; } = [];

    public SortedSet<JobRowEntry> JobRows { get; } = new(Comparer<JobRowEntry>.Create(static (x, y) => JobRowKey.Compare(x.Key, y.Key)));

    public LogIndex ReclaimRequestedAt { get; set; }

    public TimeRewinds Rewinds { get; set; }

    public SortedDictionary<string, StoredSchedule> Schedules { get; } = new(StringComparer.Ordinal);

    public SortedDictionary<(int Topic, int Partition, long Block), LiveBlockRow> LiveBlocks { get; } = [];

    public Dictionary<OwnerKey, OwnerRow> Owners { get; } = [];

    public Dictionary<TransactionRowKey, TransactionRow> Transactions { get; } = [];

    public static void ApplyJobRows(JobRowDelta delta, SortedSet<JobRowEntry> rows)
    {
        rows.ExceptWith(delta.Entries);
        rows.UnionWith(delta.Entries.Where(entry => entry.Value is not null));
        foreach (long owner in delta.DroppedOwners)
        {
            rows.RemoveWhere(entry => entry.Key.Owner == owner);
        }
    }

    public void Apply(BrokerDelta delta)
    {
        Applied = delta.Applied;
        ClusterVersion = delta.ClusterVersion;
        LogBytes = delta.LogBytes;
        Trim = delta.Trim;
        NextTopic = delta.NextTopic;
        RemoveTopics(delta.DeletedTopics);
        foreach (TopicRow row in delta.Topics)
        {
            Topics[row.Topic] = row;
        }

        foreach (PartitionRow row in delta.Partitions)
        {
            Partitions[(row.Topic, row.Partition)] = row;
        }

        foreach (OffsetIndexRow row in delta.OffsetIndex)
        {
            OffsetIndex.Add((row.Topic, row.Partition, row.Item.Index), row);
        }

        foreach (SkippedRow row in delta.Skipped)
        {
            Skipped.Add((row.Topic, row.Partition, row.Index), row);
        }

        foreach (HoleRow row in delta.Holes)
        {
            Holes.Add((row.Topic, row.Partition, row.Offset));
        }

        foreach ((MessageIdKey key, MessagePlace place) in delta.MessageIds)
        {
            MessageIds[key] = place;
        }

        foreach (OwnerRow row in delta.Owners)
        {
            Owners.Remove(row.Key);
            if (row.Owner is not null)
            {
                Owners.Add(row.Key, row);
            }
        }

        foreach (TransactionRow row in delta.Transactions)
        {
            Transactions.Remove(row.Key);
            if (row.Value is not null)
            {
                Transactions.Add(row.Key, row);
            }
        }

        ApplyProducers(delta);
        Groups.Apply(delta.Groups);
        ApplyJobRows(delta.JobRows, JobRows);
        ApplyFilters(delta);
        ApplyCompaction(delta.Compaction);
        ReclaimRequestedAt = delta.ReclaimRequestedAt;
        Rewinds = delta.Rewinds;
        foreach ((string name, StoredSchedule? schedule) in delta.Schedules)
        {
            Schedules.Remove(name);
            if (schedule is not null)
            {
                Schedules.Add(name, schedule);
            }
        }

        if (delta.Trims.Count > 0)
        {
            RemoveTrimmed(delta.Trims.ToDictionary(trim => (trim.Topic, trim.Partition)));
        }
    }

    public BrokerState ToState() => new(
        Applied,
        ClusterVersion,
        LogBytes,
        Trim,
        NextTopic,
        [.. Topics.Values],
        [.. Partitions.Values],
        [.. OffsetIndex.Values],
        [.. Skipped.Values],
        [.. Holes.Select(key => new HoleRow(key.Topic, key.Partition, key.Offset))],
        [.. Producers.Values],
        Horizon,
        [.. RecordProducers.Values],
        Groups.ToRows(),
        [.. LiveBlocks.Values])
    {
        Owners = [.. Owners.Values],
        Transactions = [.. Transactions.Values],
        ReclaimRequestedAt = ReclaimRequestedAt,
        Rewinds = Rewinds,
        Schedules = [.. Schedules.Values],
    };

    private void ApplyCompaction(CompactionChanges changes)
    {
        foreach ((KeyHash key, KeyPlace place) in changes.Keys)
        {
            Keys[key] = place;
        }

        foreach (LiveBlockRow row in changes.Blocks)
        {
            LiveBlocks[(row.Topic, row.Partition, row.Block.Number)] = row;
        }

        RemoveWhere(LiveBlocks, key => LiveBlocks[key].Block.Visible == 0);
        foreach ((int topic, int partition, LogIndex first, LogIndex end) in changes.EmptySpans)
        {
            RemoveWhere(
                OffsetIndex, key => (key.Topic, key.Partition) == (topic, partition) && key.Index > first && key.Index < end);
            RemoveWhere(
                Skipped, key => (key.Topic, key.Partition) == (topic, partition) && key.Index >= first && key.Index < end);
        }
    }

    private void ApplyProducers(BrokerDelta delta)
    {
        foreach (ProducerKey key in delta.ForgottenProducers)
        {
            Producers.Remove((key.Topic, key.Partition, key.ProducerId));
        }

        foreach (ProducerRow row in delta.Producers)
        {
            var key = (row.Key.Topic, row.Key.Partition, row.Key.ProducerId);
            IEnumerable<ProducedBatch> before = Producers.TryGetValue(key, out ProducerRow known) ? known.Batches : [];
            IEnumerable<ProducedBatch> kept = before.Concat(row.Batches).Where(batch => batch.Sequence >= row.Floor);
            kept = row.DroppedCount == 0 ? kept : kept.OrderBy(batch => batch.Sequence).Skip(row.DroppedCount);
            Producers[key] = new ProducerRow(row.Key, row.LastUsed, 0, [.. kept]);
        }

        Horizon = delta.Horizon;
        foreach (ProducerKey key in delta.ForgottenRecordProducers)
        {
            RecordProducers.Remove((key.Topic, key.Partition, key.ProducerId));
        }

        foreach (RecordProducerRow row in delta.RecordProducers)
        {
            RecordProducers[(row.Key.Topic, row.Key.Partition, row.Key.ProducerId)] = row;
        }
    }

    private void ApplyFilters(BrokerDelta delta)
    {
        foreach (FieldFilterRow row in delta.FieldFilters)
        {
            FieldFilters.Add((row.Topic, row.Partition, row.Block), row);
        }

        foreach (OpenBlockRow row in delta.OpenBlocks)
        {
            OpenBlocks[(row.Topic, row.Partition)] = row.After(
                OpenBlocks.TryGetValue((row.Topic, row.Partition), out OpenBlockRow stored) ? stored : null);
        }

        // The block after a full one may not have begun.
        foreach (FieldFilterRow row in delta.FieldFilters)
        {
            if (OpenBlocks.TryGetValue((row.Topic, row.Partition), out OpenBlockRow open) && open.Block <= row.Block)
            {
                OpenBlocks.Remove((row.Topic, row.Partition));
            }
        }
    }

    private void RemoveTopics(IReadOnlyList<int> deleted)
    {
        if (deleted.Count == 0)
        {
            return;
        }

        HashSet<int> gone = [.. deleted];
        RemoveWhere(Topics, key => gone.Contains(key));
        RemoveWhere(Partitions, key => gone.Contains(key.Topic));
        RemoveWhere(OffsetIndex, key => gone.Contains(key.Topic));
        RemoveWhere(Skipped, key => gone.Contains(key.Topic));
        RemoveWhere(Producers, key => gone.Contains(key.Topic));
        RemoveWhere(RecordProducers, key => gone.Contains(key.Topic));
        RemoveWhere(MessageIds, key => gone.Contains(key.Topic));
        RemoveWhere(Keys, key => gone.Contains(key.Topic));
        RemoveWhere(LiveBlocks, key => gone.Contains(key.Topic));
        RemoveWhere(FieldFilters, key => gone.Contains(key.Topic));
        RemoveWhere(OpenBlocks, key => gone.Contains(key.Topic));
        Holes.RemoveWhere(key => gone.Contains(key.Topic));
    }

    private void RemoveTrimmed(Dictionary<(int Topic, int Partition), PartitionTrim> trims)
    {
        bool IsTrimmed(int topic, int partition, LogIndex index) =>
            trims.TryGetValue((topic, partition), out PartitionTrim trim) && index <= trim.LastRemoved;

        RemoveWhere(OffsetIndex, key => IsTrimmed(key.Topic, key.Partition, key.Index));
        RemoveWhere(Skipped, key => IsTrimmed(key.Topic, key.Partition, key.Index));
        RemoveWhere(
            FieldFilters,
            key => key.Block < Partitions[(key.Topic, key.Partition)].FirstOffset / BrokerLimits.OffsetsPerBlock);
        Holes.RemoveWhere(key => key.Offset < Partitions[(key.Topic, key.Partition)].FirstOffset);
        foreach ((MessageIdKey key, MessagePlace place) in MessageIds)
        {
            if (place.Offset < Partitions[(key.Topic, place.Partition)].FirstOffset)
            {
                MessageIds.Remove(key);
            }
        }
    }

    private static void RemoveWhere<TKey, TValue>(IDictionary<TKey, TValue> rows, Func<TKey, bool> isGone)
    {
        foreach (TKey key in rows.Keys.Where(isGone).ToArray())
        {
            rows.Remove(key);
        }
    }
}

/// <summary>The rows of groups of a store in memory, in the order of their keys.</summary>
internal sealed class MemoryGroupContents
{
    private static readonly Comparer<(string Group, string Member)> MemberOrder =
        Comparer<(string Group, string Member)>.Create(static (x, y) =>
            CompareNames(x.Group, y.Group) is var order and not 0 ? order : CompareNames(x.Member, y.Member));

    private static readonly Comparer<(string Group, TopicPartition Partition)> PartitionOrder =
        Comparer<(string Group, TopicPartition Partition)>.Create(static (x, y) =>
            CompareNames(x.Group, y.Group) is var order and not 0 ? order : x.Partition.CompareTo(y.Partition));

    private static readonly Comparer<(string Group, JobId Id)> JobOrder =
        Comparer<(string Group, JobId Id)>.Create(static (x, y) => CompareNames(x.Group, y.Group) is var order and not 0
            ? order
            : (x.Id.Partition, x.Id.Offset).CompareTo((y.Id.Partition, y.Id.Offset)));

    private readonly SortedDictionary<string, GroupRow> _groups = new(StringComparer.Ordinal);
    private readonly SortedDictionary<(string Group, string Member), MemberRow> _members = new(MemberOrder);
    private readonly SortedDictionary<(string Group, TopicPartition Partition), OwnershipRow> _ownerships = new(PartitionOrder);
    private readonly SortedDictionary<(string Group, TopicPartition Partition), CommittedOffsetRow> _offsets =
        new(PartitionOrder);

    private readonly SortedDictionary<(string Group, JobId Id), JobRow> _jobs = new(JobOrder);

    public void Apply(GroupDelta delta)
    {
        Remove(_jobs, delta.Removed.Jobs);
        Remove(_groups, delta.Removed.Groups);
        Remove(_members, delta.Removed.Members);
        Remove(_ownerships, delta.Removed.Ownerships);
        Remove(_offsets, delta.Removed.Offsets);
        Put(delta.Changed);
    }

    public void Put(GroupRows rows)
    {
        foreach (GroupRow row in rows.Groups)
        {
            _groups[row.Group] = row;
        }

        foreach (MemberRow row in rows.Members)
        {
            _members[(row.Group, row.Member.Name)] = row;
        }

        foreach (OwnershipRow row in rows.Ownerships)
        {
            _ownerships[(row.Group, row.Partition)] = row;
        }

        foreach (CommittedOffsetRow row in rows.Offsets)
        {
            _offsets[(row.Group, row.Partition)] = row;
        }

        foreach (JobRow row in rows.Jobs)
        {
            _jobs[(row.Group, row.Id)] = row;
        }
    }

    public GroupRows ToRows() => new([.. _groups.Values], [.. _members.Values], [.. _ownerships.Values], [.. _offsets.Values])
    {
        Jobs = [.. _jobs.Values],
    };

    private static int CompareNames(string x, string y) => string.CompareOrdinal(x, y);

    private static void Remove<TKey, TRow>(SortedDictionary<TKey, TRow> rows, IReadOnlyList<TKey> keys)
        where TKey : notnull
    {
        foreach (TKey key in keys)
        {
            rows.Remove(key);
        }
    }
}
