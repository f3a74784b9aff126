using SQLitePCL;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Tries;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes a change of the broker's state in one transaction, with statements that are compiled once.</summary>
internal sealed class SqliteDeltaWriter(StoreConnection connection)
{
    private const string OfPartition = "WHERE topic = ? AND partition = ?";
    private const string OfProducer = $"{OfPartition} AND producer_id = ?";

    private readonly SqliteStatement _meta = connection.Prepare(
        "UPDATE meta SET applied_index = ?, hash = ?, format_version = ?, log_bytes = ?, trimmed_to = ?, trimmed_at = ?, "
            + "next_topic = ?");
    private readonly SqliteStatement _topic = connection.Prepare("INSERT OR REPLACE INTO topic VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _deleteTopic = connection.Prepare("DELETE FROM topic WHERE topic = ?");
    private readonly SqliteStatement _deletedTopic = connection.Prepare("INSERT INTO deleted_topic VALUES (?)");
    private readonly SqliteStatement _partition =
        connection.Prepare("INSERT OR REPLACE INTO partition VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _offsetIndex = connection.Prepare("INSERT INTO offset_index VALUES (?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _skipped = connection.Prepare("INSERT INTO skipped VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _hole = connection.Prepare("INSERT INTO deleted VALUES (?, ?, ?)");
    private readonly SqliteStatement _trimOffsetIndex = connection.Prepare($"DELETE FROM offset_index {OfPartition} AND log_index <= ?");
    private readonly SqliteStatement _trimSkipped = connection.Prepare($"DELETE FROM skipped {OfPartition} AND log_index <= ?");
    private readonly SqliteStatement _trimHoles = connection.Prepare($"DELETE FROM deleted {OfPartition} AND offset < ?");
    private readonly SqliteStatement _forgetProducer = connection.Prepare($"DELETE FROM producer {OfProducer}");
    private readonly SqliteStatement _forgetBatches = connection.Prepare($"DELETE FROM produced_batch {OfProducer}");
    private readonly SqliteStatement _producer = connection.Prepare("INSERT OR REPLACE INTO producer VALUES (?, ?, ?, ?)");
    private readonly SqliteStatement _batch = connection.Prepare("INSERT INTO produced_batch VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
    private readonly SqliteStatement _trimBatches = connection.Prepare($"DELETE FROM produced_batch {OfProducer} AND sequence < ?");
    private readonly SqliteStatement _dropBatches = connection.Prepare(
        $"DELETE FROM produced_batch {OfProducer} AND sequence < (SELECT sequence FROM produced_batch "
        + "WHERE topic = ?1 AND partition = ?2 AND producer_id = ?3 ORDER BY sequence LIMIT 1 OFFSET ?4)");
    private readonly SqliteRecordProducerWriter _recordProducers = new(connection);
    private readonly SqliteTransactions _transactions = new(connection);
    private readonly SqliteGroupWriter _groups = new(connection);
    private readonly SqliteJobRows _jobRows = new(connection);
    private readonly SqliteBlockWriter _blocks = new(connection);
    private readonly SqliteCompactionWriter _compaction = new(connection);
    private readonly SqliteTopicOptions _options = new(connection);
    private readonly SqliteIdWriter _ids = new(connection);
    private readonly SqliteKeyWriter _keys = new(connection);
    private readonly SqliteTopicSweep _topicSweep = new(connection);

    /// <inheritdoc cref="TrieWriter.Written"/>
    public IReadOnlyList<BucketSummary> WrittenKeys => _keys.Trie.Written;

    /// <inheritdoc cref="TrieWriter.Written"/>
    public IReadOnlyList<BucketSummary> WrittenIds => _ids.Trie.Written;

    /// <summary>Whether rows of removed messages or deleted topics may be left. Each transaction deletes some.</summary>
    public bool IsSweeping => _ids.IsSweeping || _keys.Trie.IsSweeping || _topicSweep.IsSweeping || _jobRows.IsSweeping;

    /// <param name="delta">The change; null to continue the sweeps only.</param>
    public void Write(BrokerDelta? delta)
    {
        connection.Execute("BEGIN IMMEDIATE");
        try
        {
            if (delta is null)
            {
                _ids.Sweep();
                _keys.Trie.Sweep();
                _topicSweep.Step(hasDeletions: false, newRows: 0);
                _jobRows.Write(JobRowDelta.Empty);
            }
            else
            {
                WriteRows(delta);
            }

            connection.Execute("COMMIT");
        }
        catch
        {
            // A commit that finds no room ends the transaction itself (https://www.sqlite.org/lang_transaction.html). To roll it
            // back again would fail, and hide why the commit did.
            if (raw.sqlite3_get_autocommit(connection.Handle) == 0)
            {
                connection.Execute("ROLLBACK");
            }

            throw;
        }

        _ids.Committed();
        _keys.Trie.Committed();
        _topicSweep.Committed();
    }

    private void WriteRows(BrokerDelta delta)
    {
        _meta.Bind(delta.Applied.Index.Value).Bind(delta.Applied.Hash)
            .Bind(SqliteSchema.FormatOf(delta.ClusterVersion)).Bind(delta.LogBytes)
            .Bind(delta.Trim.LastRemoved.Value).Bind(delta.Trim.AppliedAt.Value).Bind(delta.NextTopic).Run();
        SqliteRewinds.Write(connection, delta.Rewinds);
        WriteTopics(delta);
        foreach (PartitionRow row in delta.Partitions)
        {
            _partition.Bind(row.Topic).Bind(row.Partition).Bind(row.CreatedAt.Value)
                .Bind(row.FirstOffset).Bind(row.EndOffset).Bind(row.LastIndex.Value)
                .Bind(row.TimestampUsMax).Bind(row.RecordBytes)
                .Bind(row.EntriesSinceItem).Bind(row.BytesSinceItem).Bind(row.LogBytesAtItem).Run();
        }

        foreach (OffsetIndexRow row in delta.OffsetIndex)
        {
            OffsetIndexItem item = row.Item;
            _offsetIndex.Bind(row.Topic).Bind(row.Partition).Bind(item.Index.Value)
                .Bind(item.BaseOffset).Bind(item.TimestampUsBefore).Bind(item.RecordBytesBefore).Run();
        }

        foreach (SkippedRow row in delta.Skipped)
        {
            _skipped.Bind(row.Topic).Bind(row.Partition).Bind(row.Index.Value).Bind(row.Skipped.ToBytes()).Run();
        }

        foreach (HoleRow row in delta.Holes)
        {
            _hole.Bind(row.Topic).Bind(row.Partition).Bind(row.Offset).Run();
        }

        foreach (PartitionTrim trim in delta.Trims)
        {
            _trimOffsetIndex.Bind(trim.Topic).Bind(trim.Partition).Bind(trim.LastRemoved.Value).Run();
            _trimSkipped.Bind(trim.Topic).Bind(trim.Partition).Bind(trim.LastRemoved.Value).Run();
            _trimHoles.Bind(trim.Topic).Bind(trim.Partition).Bind(trim.FirstOffset).Run();
        }

        SqliteTokens.Write(connection, delta.Tokens);
        SqliteSchedules.Write(connection, delta.Schedules);
        WriteProducers(delta);
        _recordProducers.Write(delta);
        _transactions.Write(delta.Transactions);
        SqliteOwners.Write(connection, delta.Owners);
        _groups.Write(delta.Groups);
        _jobRows.Write(delta.JobRows);
        _blocks.Write(delta);
        _compaction.Write(delta);
        _options.Write(delta);
        _ids.Write(delta);
        _keys.Write(delta);
        _topicSweep.Step(delta.DeletedTopics.Count > 0, delta.MessageIds.Count + delta.Compaction.Keys.Count);
    }

    private void WriteTopics(BrokerDelta delta)
    {
        foreach (int topic in delta.DeletedTopics)
        {
            // Its name may be another's in the same change.
            _deleteTopic.Bind(topic).Run();
            _deletedTopic.Bind(topic).Run();
        }

        foreach (TopicRow row in delta.Topics)
        {
            TopicConfig config = row.Config;
            _topic.Bind(row.Topic).Bind(row.Name).Bind(config.Partitions)
                .Bind(config.RetentionMs).Bind(config.RetentionBytes).Bind(config.RetentionMessages)
                .Bind(config.MessageBytesMax).Bind((long)config.Acks).Bind(row.PartitionsAddedAt.Value).Run();
        }
    }

    private void WriteProducers(BrokerDelta delta)
    {
        // A producer that was forgotten and came back is in both lists: its old batches go first.
        foreach (ProducerKey key in delta.ForgottenProducers)
        {
            Bind(_forgetProducer, key).Run();
            Bind(_forgetBatches, key).Run();
        }

        foreach (ProducerRow row in delta.Producers)
        {
            Bind(_producer, row.Key).Bind(row.LastUsed.Value).Run();
            foreach (ProducedBatch added in row.Batches)
            {
                Bind(_batch, row.Key).Bind(SqliteCommands.ToSortable(added.Sequence)).Bind(added.Index.Value)
                    .Bind(added.BaseOffset).Bind(added.Count).Bind(added.StoredCount).Bind(added.Fingerprint).Run();
            }

            if (row.Floor > 0)
            {
                Bind(_trimBatches, row.Key).Bind(SqliteCommands.ToSortable(row.Floor)).Run();
            }
            else if (row.DroppedCount > 0)
            {
                Bind(_dropBatches, row.Key).Bind(row.DroppedCount).Run();
            }
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, ProducerKey key) =>
        statement.Bind(key.Topic).Bind(key.Partition).Bind(key.ProducerId);
}
