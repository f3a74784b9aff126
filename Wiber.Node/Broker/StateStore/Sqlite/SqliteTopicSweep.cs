namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Deletes what is stored of deleted topics, one table after the other, a piece with every change. Their numbers are never used
/// again, so nobody finds the rows meanwhile.
/// </summary>
internal sealed class SqliteTopicSweep(StoreConnection connection)
{
    // A piece grows with what is written, as that of the message ids does.
    private const int RowsPerStep = 4096;
    private const int RowsPerNewRow = 2;

    private static readonly (string Name, string Key)[] Tables =
    [
        ("partition", "partition"),
        ("offset_index", "partition, log_index"),
        ("skipped", "partition, log_index"),
        ("deleted", "partition, offset"),
        ("produced_batch", "partition, producer_id, sequence"),
        ("producer", "partition, producer_id"),
        ("record_producer", "partition, producer_id"),
        ("partition_producers", "partition"),
        ("message_id", "id"),
        ("field_filter", "partition, block"),
        ("open_block", "partition"),
        ("compacted_partition", "partition"),
        ("unindexed_tail", "partition"),
        ("partition_lead", "partition"),
        ("live_block", "partition, block"),
    ];

    private readonly SqliteStatement _next = connection.Prepare("SELECT topic FROM deleted_topic ORDER BY topic LIMIT 1");
    private readonly SqliteStatement[] _delete = Array.ConvertAll(Tables, table => connection.Prepare(
        $"DELETE FROM {table.Name} WHERE (topic, {table.Key}) IN "
            + $"(SELECT topic, {table.Key} FROM {table.Name} WHERE topic = ? LIMIT ?)"));
    private readonly SqliteStatement _changes = connection.Prepare("SELECT changes()");
    private readonly SqliteStatement _done = connection.Prepare("DELETE FROM deleted_topic WHERE topic = ?");
    private bool _isDone;
    private bool _willBeDone;

    public bool IsSweeping => !_isDone;

    /// <summary>Sweeps a piece, within the transaction that writes a change.</summary>
    public void Step(bool hasDeletions, long newRows)
    {
        _willBeDone = _isDone && !hasDeletions;
        long rowsLeft = RowsPerStep + (RowsPerNewRow * newRows);
        while (!_willBeDone && rowsLeft > 0)
        {
            if (_next.ReadInt64() is not { } topic)
            {
                _willBeDone = true;
                return;
            }

            for (int table = 0; table < _delete.Length && rowsLeft > 0; table++)
            {
                _delete[table].Bind(topic).Bind(rowsLeft).Run();
                rowsLeft -= _changes.ReadInt64() ?? 0;
            }

            if (rowsLeft > 0)
            {
                // Nothing of it is left; finding that out is work too.
                _done.Bind(topic).Run();
                rowsLeft -= _delete.Length;
            }
        }
    }

    /// <summary>The transaction is in the file; a step that is not is done again.</summary>
    public void Committed() => _isDone = _willBeDone;
}
