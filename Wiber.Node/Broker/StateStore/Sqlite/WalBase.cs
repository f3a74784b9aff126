using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using Wiber.Node.Broker.StateStore.Checksums;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Ties a write-ahead log to the database file that it continues. SQLite replays any valid log over any file, and every page of the
/// mixture has a valid checksum. Each log therefore begins by storing the file's applied index, modulo 2^32, as the user version.
/// </summary>
internal static class WalBase
{
    private const int NoCheckpointOnClose = 1006;

    /// <summary>SQLite otherwise checkpoints the write-ahead log when the last connection closes, and deletes it by name.</summary>
    public static void KeepOnClose(SqliteConnection connection) =>
        SqliteException.ThrowExceptionForRC(raw.sqlite3_db_config(connection.Handle, NoCheckpointOnClose, 1, out _), connection.Handle);

    /// <summary>Call it only when the database file contains every transaction.</summary>
    public static void Record(SqliteConnection connection)
    {
        try
        {
            connection.Execute(
                string.Create(CultureInfo.InvariantCulture, $"PRAGMA user_version = {unchecked((int)ReadApplied(connection))}"));
        }
        catch (SqliteException exception) when (exception.SqliteErrorCode == raw.SQLITE_FULL)
        {
            // The previous value is still a lower bound.
        }
    }

    /// <summary>Returns why the two files do not belong together, or null. Call it first: closing a connection merges them.</summary>
    public static string? FindProblem(string path)
    {
        try
        {
            return ChecksumVfs.HasWal(path) ? Compare(path) : null;
        }
        catch (SqliteException exception) when (SqliteFileCheck.IsDamage(exception))
        {
            // The file alone is unreadable before the first checkpoint, and during any other.
            return null;
        }
    }

    private static string? Compare(string path)
    {
        long inFile;
        string uri = $"file:{Uri.EscapeDataString(Path.GetFullPath(path))}?immutable=1";
        using (SqliteConnection alone = SqliteSession.Connect(uri, SqliteOpenMode.ReadOnly))
        {
            inFile = ReadApplied(alone);
        }

        using SqliteConnection both = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
        long start = both.ReadPragma("user_version");
        string? problem = ReadApplied(both) < inFile ? "its write-ahead log is truncated, or older than the file"
            : start != 0 && unchecked((int)(inFile - start)) < 0 ? "it is older than its write-ahead log"
            : null;
        if (problem is not null)
        {
            KeepOnClose(both);
        }

        return problem;
    }

    private static long ReadApplied(SqliteConnection connection) =>
        connection.ExecuteScalar("SELECT applied_index FROM meta") as long? ?? 0;
}
