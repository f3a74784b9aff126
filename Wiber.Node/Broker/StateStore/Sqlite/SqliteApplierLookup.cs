using Microsoft.Data.Sqlite;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore.Tries;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Looks up message ids, keys, job rows, batches and open blocks for the applier, on its own connection. A read transaction stays
/// open from one write to the next, which saves the file locks of every lookup. It ends with each write, so that the write-ahead
/// log can be reused.
/// </summary>
internal sealed class SqliteApplierLookup(StoreConnection connection) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SqliteIdReader _ids = new(connection);
    private readonly TrieReader _keys = new(connection, TrieTables.Keys);
    private readonly SqliteStatement _jobRow = connection.Prepare(SqliteJobRows.Seek);
    private readonly SqliteStatement _openBlock = connection.Prepare(SqliteOpenBlock.Select);
    private readonly SqliteStatement _batches = connection.Prepare(
        "SELECT sequence, log_index, base_offset, count, stored_count, fingerprint FROM produced_batch "
        + "WHERE topic = ? AND partition = ? AND producer_id = ? AND sequence <= ? ORDER BY sequence");

    private SqliteTransaction? _snapshot;

    public MessagePlace? FindId(int topic, ReadOnlySpan<byte> id)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            return _ids.Find(topic, id);
        }
    }

    public void ExcludeIds(int topic, MessageBatchReader batch, Span<bool> excluded)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            _ids.Exclude(topic, batch, excluded);
        }
    }

    public KeyPlace? FindKey(KeyHash key)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            return _keys.Find(key);
        }
    }

    public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            _batches.Bind(producer.Topic).Bind(producer.Partition).Bind(producer.ProducerId).Bind(SqliteCommands.ToSortable(through));
            List<ProducedBatch> found = [];
            while (_batches.TryRead())
            {
                found.Add(new ProducedBatch(
                    SqliteCommands.FromSortable(_batches.GetInt64(0)), new LogIndex((ulong)_batches.GetInt64(1)), _batches.GetInt64(2),
                    (int)_batches.GetInt64(3), (int)_batches.GetInt64(4), (uint)_batches.GetInt64(5)));
            }

            _batches.Reset();
            return found;
        }
    }

    public JobRowEntry? SeekJobRow(JobRowKey from)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            return SqliteJobRows.Find(_jobRow, from);
        }
    }

    public OpenBlockRow? FindOpenBlock(int topic, int partition)
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            return SqliteOpenBlock.Find(_openBlock, topic, partition);
        }
    }

    /// <summary>Keeps lookups from seeing the next transaction until it has supplied its summaries.</summary>
    public void Pin()
    {
        lock (_gate)
        {
            _snapshot ??= connection.BeginTransaction(deferred: true);
            _keys.Pin();
        }
    }

    /// <summary>Ends the read transaction.</summary>
    public void Refresh() => Refresh([], []);

    /// <summary>Makes the next lookup see a transaction that has changed these buckets.</summary>
    public void Refresh(IReadOnlyList<BucketSummary> keys, IReadOnlyList<BucketSummary> ids)
    {
        lock (_gate)
        {
            _keys.Update(keys);
            _ids.Update(ids);
            _snapshot?.Dispose();
            _snapshot = null;
        }
    }

    public void Dispose()
    {
        Refresh();
        connection.Dispose();
    }
}
