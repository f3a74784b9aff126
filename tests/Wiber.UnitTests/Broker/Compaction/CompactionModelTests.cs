using System.Text;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.UnitTests.Broker.Archiving;
using Wiber.UnitTests.Broker.Reading;

namespace Wiber.UnitTests.Broker.Compaction;

/// <summary>
/// Compares compacted topics with a list of messages. One broker keeps the whole log and its state in SQLite; the other archives.
/// </summary>
public sealed class CompactionModelTests : IDisposable
{
    private const int Partitions = 2;
    private const long TombstoneRetentionMs = 1_000;

    private static readonly TopicConfig Config = TopicConfig.Default with
    {
        Partitions = Partitions,
        Compaction = CompactionConfig.Default with { TombstoneRetentionMs = TombstoneRetentionMs },
    };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-compaction-");
    private readonly TestLog _log = new();
    private readonly ArchivingNode _node = new();
    private readonly List<ModelMessage> _model = [];
    private readonly Dictionary<(int Partition, string Key), ModelMessage> _latest = [];
    private SqliteBrokerStore _store;
    private MessageBroker _broker;

    public CompactionModelTests()
    {
        _store = Open("broker.db");
        _broker = new MessageBroker(_store, _log);
        Apply(_log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero)));
        Apply(_log.AppendTopic("t", Config));
    }

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(1, 12)]
    [InlineData(2, 400)]
    public void Every_read_matches_the_model_across_restarts(int seed, int keys)
    {
        var random = new Random(seed);
        for (int round = 0; round < 8; round++)
        {
            for (int entry = 0; entry < 60; entry++)
            {
                Publish(
                    entry % Partitions, [.. Enumerable.Range(0, random.Next(1, 12)).Select(_ => RandomMessage(random, keys))]);
            }

            _broker.Checkpoint(_store);
            Publish(0, new TestMessage("kept", Key: $"only in round {round}"));
            ModelMessage deleted = _model[random.Next(_model.Count)];
            Apply(_log.AppendCommand(new DeleteMessage(0, deleted.Partition, deleted.Offset)));
            _model.Remove(deleted);
            _log.TimestampUs += random.Next(2) * TombstoneRetentionMs * 1000;
            Compact();
            if (round % 3 != 1)
            {
                _node.Settle();
            }

            if (round % 2 == 1)
            {
                Restart(losesState: round == 5);
            }

            AssertMatchesModel(_broker, round);
        }

        Assert.InRange(_model.Count, keys / 2, _broker.FindTopic("t")!.Partitions.Sum(partition => partition.EndOffset) / 2);
    }

    [Fact]
    public void A_follower_that_missed_a_tombstone_does_not_resurrect_its_key()
    {
        var follower = new ArchivingNode { Peers = { _node } };
        Publish(0, new TestMessage("old value", Key: "deleted"), new TestMessage("stays", Key: "kept"));
        Overwrite(entries: 40);
        for (int position = 0; position < _log.Count; position++)
        {
            follower.Apply(_log[position]);
        }

        follower.Settle();
        Publish(0, new TestMessage("", Key: "deleted") { IsTombstone = true });
        ExpireTombstones();
        Assert.DoesNotContain(_model, message => message.Content.Key == "deleted");
        Assert.False(follower.Archiver.TryCover(_node.Log.PreviousIndex));
        follower.Work();

        _broker.Checkpoint(_store);
        using SqliteBrokerStore store = Open("follower.db");
        var returned = new MessageBroker(store, new CaughtUpLog(_log, _node.Log.PreviousIndex, follower.Archive.View));
        returned.Install(_store.TakeSnapshot());

        Assert.Equal(0, follower.Archive.View.Files[0].Blocks[0].FirstOffset);
        AssertMatchesModel(returned, 0);
    }

    [Fact]
    public void A_tombstone_stays_for_its_retention_after_the_value_is_removed_and_while_it_is_the_last_message()
    {
        Publish(0, new TestMessage("value", Key: "a"), new TestMessage("", Key: "a") { IsTombstone = true });
        Publish(1, new TestMessage("", Key: "last") { IsTombstone = true });
        _log.TimestampUs += 10 * TombstoneRetentionMs * 1000;
        Overwrite(entries: 100);

        Compact();
        Compact();
        Assert.Equal(1, _broker.Read("t", 0, 0, 1, 1).Messages[0].Offset);

        ExpireTombstones();
        Assert.True(_broker.Read("t", 0, 0, 1, 1).Messages[0].Offset > 1);
        Assert.Single(_broker.Read("t", 1, 0, 1, 1).Messages);
    }

    [Fact]
    public void Disk_use_and_every_table_follow_the_live_keys()
    {
        Publish(0, new TestMessage("first", "kept id", "kept"));
        for (int round = 0; round < 12; round++)
        {
            Overwrite(entries: 50);
            Publish(0, new TestMessage("", Key: $"gone {round}") { IsTombstone = true });
            Compact();
            _node.Work();
            Assert.InRange(_node.MessageBytes, 1, 12 * ArchivingNode.SegmentBytes);
        }

        Assert.InRange(_broker.LogBytes, 80 * ArchivingNode.SegmentBytes, long.MaxValue);
        Publish(0, new TestMessage("last", Key: "last"));
        Apply(_log.AppendCommand(new Reclaim()));
        for (int round = 0; round < 4; round++)
        {
            _log.TimestampUs += TombstoneRetentionMs * 1000;
            Apply(_log.AppendNoOp());
            Compact();
            _broker.Checkpoint(_store);
        }

        Assert.Equal(12, Query("SELECT sum(length(fingerprints)) / 2 FROM key_head"));
        Assert.Equal(11, Query("SELECT sum(length(fingerprints)) / 2 FROM id_head"));
        Assert.InRange(CountRows("skipped"), 0, 40);
        Assert.All(["offset_index", "field_filter", "live_block"], table => Assert.InRange(CountRows(table), 1, 4));
        Assert.Equal([true], Apply(_log.AppendMessages("t", new TestMessage("retry", "kept id", "kept"))).Duplicates());
    }

    [Fact]
    public void Reclaiming_leaves_no_superseded_value_in_any_file()
    {
        Publish(0, [new TestMessage("secret", Key: "a"), .. Enumerable.Range(0, 500).Select(
            key => new TestMessage("x", Key: $"{key}"))]);
        Publish(0, new TestMessage("x", Key: "0"));
        Apply(_log.AppendCommand(new Reclaim()));
        _node.Settle();
        Assert.Equal(501, CountArchived());

        Publish(0, new TestMessage("public", Key: "a"));
        Apply(_log.AppendCommand(new Reclaim()));
        _node.Settle();

        Assert.False(_node.Archiver.IsReclaiming);
        Assert.Equal(501, CountArchived());
        Assert.DoesNotContain(_node.Paths, path => _node.Disk.ReadAll(path).AsSpan().IndexOf("secret"u8) >= 0);
    }

    [Fact]
    public void The_state_store_keeps_the_last_reclaim_and_never_contains_a_key()
    {
        Publish(0, new TestMessage("value", Key: "secret key"));
        Apply(_log.AppendCommand(new Reclaim()));
        _broker.Checkpoint(_store);

        Restart(losesState: false);

        Assert.Equal(_log.LastIndex, _broker.ReclaimRequestedAt);
        Assert.NotNull(FindLatest(_broker, "secret key"));
        Assert.Equal(-1, _store.TakeSnapshot().AsSpan().IndexOf("secret key"u8));
    }

    [Fact]
    public void The_latest_message_of_a_key_is_found_without_a_scan()
    {
        Publish(0, new TestMessage("wanted", Key: "a"));
        Overwrite(entries: 300);
        long before = _log.EntriesRead;

        Assert.Equal("0-0", FindLatest(_broker, "a") is { } found ? $"{found.Partition}-{found.Offset}" : null);
        Assert.Null(FindLatest(_broker, "missing"));
        Assert.InRange(_log.EntriesRead - before, 1, 40);
    }

    [Fact]
    public void A_reclaim_leaves_the_compaction_lag_to_the_leaders_clock()
    {
        Apply(_log.AppendCommand(new AlterTopic("t", Config with { Compaction = CompactionConfig.Default with { LagMs = 60_000 } })));
        Publish(0, new TestMessage("old", Key: "a"), new TestMessage("new", Key: "a"));
        _log.TimestampUs += TimeSpan.MicrosecondsPerDay;

        Apply(_log.AppendCommand(new Reclaim()));
        Assert.Equal(2, _broker.FindTopic("t")!.Partitions[0].MessageCount);
        Apply(_log.AppendCommand(Assert.Single(_broker.PlanReclaim(FindExpired))));
        Assert.Equal(1, _broker.FindTopic("t")!.Partitions[0].MessageCount);
    }

    [Fact]
    public void Retention_and_the_compaction_lag_spare_messages()
    {
        TopicConfig spared = Config with { RetentionMessages = 3, Compaction = CompactionConfig.Default with { LagMs = 60_000 } };
        Apply(_log.AppendCommand(new AlterTopic("t", spared)));
        Overwrite(entries: 100);
        Compact();
        Apply(_log.AppendCommand(new Reclaim()));

        Assert.Null(_broker.PlanRetention(FindExpired));
        Assert.Null(_broker.PlanLogRetention(new RetentionLimits(1, 1), _ => new Timestamp(long.MaxValue - 1), _log.LastIndex));
        Assert.Equal(1000, _broker.FindTopic("t")!.Partitions[0].MessageCount);

        Apply(_log.AppendCommand(
            new AlterTopic("t", spared with { Compaction = CompactionConfig.Default with { HasRetention = true } })));
        Apply(_log.AppendCommand(new Reclaim()));
        Apply(_log.AppendCommand(_broker.PlanRetention(FindExpired)!));
        Assert.Equal([997L, 998, 999], EveryRead.Forward(_broker, "t").Select(message => message.Offset));
        Assert.Null(FindLatest(_broker, "key 0"));
    }

    [Fact]
    public void A_batch_that_was_admitted_before_compaction_was_enabled_needs_keys_too()
    {
        ApplyOutcome outcome = Apply(_log.AppendMessages("t", new TestMessage("a", Key: "k"), new TestMessage("b")));

        Assert.Equal((ApplyStatus.MissingKey, 0), (outcome.Status, outcome.StoredCount));
    }

    private static TestMessage RandomMessage(Random random, int keys)
    {
        // Repeated ids make the partition skip messages.
        int key = random.Next(keys);
        bool isTombstone = random.Next(6) == 0;
        return new TestMessage(
            isTombstone ? "" : random.GetHexString(random.Next(1, 1500)),
            random.Next(4) == 0 ? $"id {random.Next(100)}" : null,
            key % 2 == 0 ? $"key {key}" : $"{new string('k', 40)} {key}")
        {
            IsTombstone = isTombstone,
        };
    }

    private static StoredMessage? FindLatest(MessageBroker broker, string key, int? partition = null)
    {
        var filter = new ReadFilter { Key = Encoding.UTF8.GetBytes(key) };
        var read = new TopicRead { Topic = "t", Partition = partition, MessagesMax = 1, BytesMax = 1, Filter = filter };
        return broker.ReadLast(read, LogPlace.End).Messages is [var message] ? message : null;
    }

    private void AssertMatchesModel(MessageBroker broker, int seed)
    {
        Assert.Equal(_model.Select(message => message.Describe()), EveryRead.Forward(broker, "t").Select(ModelMessage.Describe));
        Assert.Equal(_model.Count, broker.FindTopic("t")!.Partitions.Sum(partition => partition.MessageCount));
        Assert.Equal(EveryRead.Of(broker, seed), EveryRead.Of(_node.Broker, seed));
        Assert.Equal(broker.Applied, _node.Broker.Applied);
        foreach (((int partition, string key), ModelMessage latest) in _latest.Take(40))
        {
            Assert.Equal(_model.Contains(latest) ? latest.Offset : null, FindLatest(broker, key, partition)?.Offset);
        }
    }

    private ApplyOutcome Apply(LogEntry entry)
    {
        _node.Apply(entry);
        return _broker.Apply(entry);
    }

    private void Publish(int partition, params TestMessage[] messages)
    {
        ApplyOutcome outcome = Apply(_log.AppendBatch("t", partition, 0, 0, messages));
        foreach (int position in Enumerable.Range(0, messages.Length).Where(position => !outcome[position].Duplicate))
        {
            var place = new LogPlace(outcome.Entry.Index, position);
            _model.Add(new ModelMessage(
                partition, outcome[position].Offset, place, outcome.Entry.Header.TimestampUs, messages[position]));
            _latest[(partition, messages[position].Key!)] = _model[^1];
        }
    }

    /// <summary>Each entry overwrites the same ten keys, and also has a duplicate.</summary>
    private void Overwrite(int entries)
    {
        var random = new Random(_log.Count);
        for (int entry = 0; entry < entries; entry++)
        {
            TestMessage[] messages =
                [.. Enumerable.Range(0, 10).Select(
                    key => new TestMessage(random.GetHexString(200), $"{_log.Count}.{key}", $"key {key}"))];
            Publish(0, [.. messages, messages[0]]);
        }
    }

    private Timestamp FindExpired(long ageMs) => new(_log.TimestampUs - (ageMs * 1000));

    private void Compact()
    {
        foreach (CompactPartitions command in _broker.PlanCompaction(FindExpired, _node.Log.Segments[^1].First.Previous))
        {
            Apply(_log.AppendCommand(command));
            foreach (CompactionStep step in command.Steps)
            {
                _model.RemoveAll(message => message.Partition == step.Partition
                    && (ReferenceEquals(_latest[(step.Partition, message.Content.Key!)], message)
                        ? message.Content.IsTombstone && message.Offset < step.ExpireBefore
                        : message.Offset < step.CompactBefore));
            }
        }
    }

    private void ExpireTombstones()
    {
        for (int round = 0; round < 3; round++)
        {
            Overwrite(entries: 40);
            _log.TimestampUs += TombstoneRetentionMs * 1000;
            Compact();
            _node.Settle();
        }
    }

    /// <summary>The entries after the last checkpoint are applied again.</summary>
    private void Restart(bool losesState)
    {
        _node.Restart(losesState);
        _store.Dispose();
        _store = Open("broker.db");
        _broker = new MessageBroker(_store, _log);
        while (_broker.AppliedIndex < _log.LastIndex)
        {
            _broker.Apply(_log[(int)_broker.AppliedIndex.Value]);
        }
    }

    private SqliteBrokerStore Open(string file) =>
        SqliteBrokerStore.Open(Path.Combine(_folder.FullName, file), new("wiber", "n1"), _log.LastIndex, NullLogger.Instance);

    private int CountArchived() =>
        _node.Archive.View.Files.SelectMany(file => file.Blocks.ToArray()).Sum(block => block.MessageCount);

    private long CountRows(string table) => Query($"SELECT count(*) FROM {table}");

    private long Query(string sql)
    {
        using var connection = new SqliteConnection($"Data Source={Path.Combine(_folder.FullName, "broker.db")};Pooling=False");
        connection.Open();
        return (long)connection.ExecuteScalar(sql)!;
    }

    /// <summary>What a follower has after a snapshot: its own archive, and the leader's log.</summary>
    private sealed class CaughtUpLog(TestLog log, LogIndex previous, ArchiveView archive) : ILogReader
    {
        public LogIndex PreviousIndex => previous;

        public ArchiveView Archive => archive;

        public SelectedEntries? Read(
            LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]>? allocate = null) =>
            from <= previous ? null : log.Read(from, to, tags, bytesMax, allocate);
    }
}
