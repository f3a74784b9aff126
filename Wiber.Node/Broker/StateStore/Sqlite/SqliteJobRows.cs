namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>Writes the table of job rows, within the transaction of <see cref="SqliteDeltaWriter"/>.</summary>
internal sealed class SqliteJobRows(StoreConnection connection)
{
    public const string Tables = """
        CREATE TABLE IF NOT EXISTS job_row (
            owner INTEGER NOT NULL, list INTEGER NOT NULL, scope INTEGER NOT NULL, ordinal INTEGER NOT NULL, tie INTEGER NOT NULL,
            value BLOB NOT NULL, PRIMARY KEY (owner, list, scope, ordinal, tie)) WITHOUT ROWID;
        CREATE TABLE IF NOT EXISTS dropped_job_owner (owner INTEGER PRIMARY KEY);
        """;

    public const string Seek =
        "SELECT ordinal, tie, value FROM job_row WHERE owner = ? AND list = ? AND scope = ? AND (ordinal, tie) >= (?, ?) "
        + "ORDER BY ordinal, tie LIMIT 1";

    /// <summary>Keeps the write-ahead log small, so that a large queue can be deleted on a full disk.</summary>
    private const int RowsPerSweep = 8_192;

    private const string Key = "owner, list, scope, ordinal, tie";

    // An empty span is bound as null.
    private readonly SqliteStatement _put = connection.Prepare("INSERT OR REPLACE INTO job_row VALUES (?, ?, ?, ?, ?, ifnull(?, x''))");
    private readonly SqliteStatement _remove = connection.Prepare($"DELETE FROM job_row WHERE ({Key}) = (?, ?, ?, ?, ?)");
    private readonly SqliteStatement _drop = connection.Prepare("INSERT OR IGNORE INTO dropped_job_owner VALUES (?)");
    private readonly SqliteStatement _findDropped = connection.Prepare("SELECT 1 FROM dropped_job_owner LIMIT 1");

    private readonly SqliteStatement _sweep = connection.Prepare(
        $"DELETE FROM job_row WHERE ({Key}) IN (SELECT {Key} FROM job_row WHERE owner IN (SELECT owner FROM dropped_job_owner) LIMIT ?)");

    private readonly SqliteStatement _forget = connection.Prepare(
        "DELETE FROM dropped_job_owner WHERE NOT EXISTS (SELECT 1 FROM job_row WHERE job_row.owner = dropped_job_owner.owner)");

    /// <summary>Whether entries of dropped owners may be left.</summary>
    public bool IsSweeping => _findDropped.ReadInt64() is not null;

    /// <summary>Runs a statement of <see cref="Seek"/>.</summary>
    public static JobRowEntry? Find(SqliteStatement seek, JobRowKey start)
    {
        JobRowEntry? found = Bind(seek, start).TryRead()
            ? new JobRowEntry(start with { Order = seek.GetInt64(0), Tie = seek.GetInt64(1) }, seek.GetBlob(2).ToArray())
            : null;
        seek.Reset();
        return found;
    }

    public void Write(JobRowDelta delta)
    {
        foreach ((JobRowKey key, byte[]? value) in delta.Entries)
        {
            (value is null ? Bind(_remove, key) : Bind(_put, key).Bind(value)).Run();
        }

        foreach (long owner in delta.DroppedOwners)
        {
            _drop.Bind(owner).Run();
        }

        if (IsSweeping)
        {
            _sweep.Bind(RowsPerSweep + delta.Entries.Count).Run();
            _forget.Run();
        }
    }

    private static SqliteStatement Bind(SqliteStatement statement, JobRowKey key) =>
        statement.Bind(key.Owner).Bind(key.Index).Bind(key.Scope).Bind(key.Order).Bind(key.Tie);
}
