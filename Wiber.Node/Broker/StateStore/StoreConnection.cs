using Microsoft.Data.Sqlite;

namespace Wiber.Node.Broker.StateStore;

/// <summary>A connection that owns the statements that it prepares, and finalizes them before it closes.</summary>
internal sealed class StoreConnection(string settings) : SqliteConnection(settings)
{
    private readonly List<SqliteStatement> _statements = [];

    public SqliteStatement Prepare(string sql)
    {
        var statement = new SqliteStatement(this, sql);
        _statements.Add(statement);
        return statement;
    }

    /// <summary>Finalizes the prepared statements, which releases their locks.</summary>
    public void FinalizeStatements() => _statements.ForEach(statement => statement.Dispose());

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            FinalizeStatements();
        }

        base.Dispose(disposing);
    }
}
