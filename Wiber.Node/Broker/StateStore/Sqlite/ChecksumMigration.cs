using Microsoft.Data.Sqlite;
using SQLitePCL;
using Wiber.Node.Broker.StateStore.Checksums;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Files;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Adds checksums to a state store that release 0.3.0 or earlier has written. Those releases can also use a file with checksums,
/// after a rollback or as a snapshot, but do not update them.
/// </summary>
internal static class ChecksumMigration
{
    /// <summary>Creates a compact copy of the database, with checksums.</summary>
    public static void CopyTo(this SqliteConnection connection, string path)
    {
        // SQLite would otherwise not write a page that it has freed, and could read that gap later.
        connection.Execute("PRAGMA secure_delete = ON");
        ChecksumVfs.Reserve(connection);
        using var vacuum = new SqliteStatement(connection, "VACUUM INTO ?");
        vacuum.Bind(path).Run();
    }

    /// <summary>Can be interrupted at any point. The file must not be open.</summary>
    /// <returns>False if the disk has too little space. The file then remains usable, without checksums.</returns>
    /// <exception cref="SqliteException">The file is corrupt.</exception>
    public static bool TryRun(SqliteFiles files)
    {
        if (ReadBoot(files.Main) is not { } boot)
        {
            return true;
        }

        if (!HasReservedSpace(files.Main))
        {
            return TryRewrite(files);
        }

        if (BootIdentity.IsFromEarlierRelease(boot))
        {
            RequireIntact(files.Main);
            WriteChecksums(files.Main);
        }

        return true;
    }

    /// <summary>Returns null for a format version that this build must not change.</summary>
    private static string? ReadBoot(string path)
    {
        string? Read(string? vfs)
        {
            using SqliteConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite, vfs: vfs);
            return SqliteFileCheck.ReadVersion(connection) is >= SqliteSchema.FormatVersionMin and <= SqliteSchema.FormatVersionMax
                ? connection.ExecuteScalar("SELECT boot FROM meta") as string
                : null;
        }

        try
        {
            // Closing the connection checkpoints the write-ahead log, which the default VFS would do without checksums.
            return Read(ChecksumVfs.Name);
        }
        catch (SqliteException exception) when (exception.SqliteErrorCode == raw.SQLITE_CORRUPT)
        {
            return Read(vfs: null);
        }
    }

    private static bool HasReservedSpace(string path)
    {
        Span<byte> header = stackalloc byte[PageChecksum.FileHeaderBytes];
        using var file = new FileStream(SqliteFiles.OpenRead(path), FileAccess.Read);
        file.ReadExactly(header);
        return PageChecksum.IsEnabledIn(header);
    }

    private static bool TryRewrite(SqliteFiles files)
    {
        // The copy must not fill a disk that other nodes or programs share.
        var file = new FileInfo(files.Main);
        if (Volume.Measure(file.DirectoryName!)?.FreeBytes < 2 * file.Length)
        {
            return false;
        }

        try
        {
            RequireIntact(files.Main);
            using (SqliteConnection source = SqliteSession.Connect(files.Main, SqliteOpenMode.ReadWrite))
            {
                // Replace deletes the write-ahead log before it renames the copy.
                source.Execute("PRAGMA wal_checkpoint(TRUNCATE); PRAGMA auto_vacuum = INCREMENTAL");
                source.CopyTo(files.Next);
            }

            using (FileStream copy = File.OpenWrite(files.Next))
            {
                DurableFile.Sync(copy.SafeFileHandle);
            }

            files.Replace();
            return true;
        }
        catch (SqliteException exception) when (exception.SqliteErrorCode == raw.SQLITE_FULL)
        {
            return false;
        }
        finally
        {
            files.DeleteNext();
        }
    }

    private static void RequireIntact(string path)
    {
        using SqliteConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite, vfs: null);
        if (!SqliteFileCheck.IsWhole(connection))
        {
            throw new SqliteException("it is corrupt", raw.SQLITE_CORRUPT);
        }
    }

    private static void WriteChecksums(string path)
    {
        Span<byte> page = stackalloc byte[PageChecksum.PageBytes];
        using FileStream file = File.Open(path, FileMode.Open, FileAccess.ReadWrite);
        for (long position = 0; file.ReadAtLeast(page, page.Length, throwOnEndOfStream: false) == page.Length; position += page.Length)
        {
            if (!PageChecksum.Matches(page, position))
            {
                PageChecksum.Write(page, position);
                RandomAccess.Write(file.SafeFileHandle, page, position);
            }
        }

        DurableFile.Sync(file.SafeFileHandle);
    }
}
