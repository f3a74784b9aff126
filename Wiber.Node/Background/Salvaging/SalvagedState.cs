using Microsoft.Data.Sqlite;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Salvaging;

/// <summary>An intact copy of the state store in the work folder, which the salvage may change.</summary>
internal sealed record SalvagedState(string Path, BrokerStoreIdentity Identity, LogIndex Applied)
{
    /// <summary>Copies the state store and the checkpoint of a folder. Returns the newer intact one, or null.</summary>
    public static SalvagedState? CopyNewest(IDisk source, string work)
    {
        SalvagedState?[] copies =
        [
            CopyStore(source, $"{work}/{StorageLayout.Broker}"), CopyCheckpoint(source, $"{work}/{StorageLayout.Checkpoint}"),
        ];
        return copies.OfType<SalvagedState>().MaxBy(copy => copy.Applied);
    }

    /// <summary>Copies the snapshot of a running node. Returns null if it is corrupt.</summary>
    public static SalvagedState? Copy(IBrokerSnapshot snapshot, string work)
    {
        string path = $"{work}/{StorageLayout.Broker}";
        using (FileStream target = File.Create(path))
        {
            byte[] buffer = new byte[BackupWriter.PieceBytes];
            while (target.Position < snapshot.Length)
            {
                int read = snapshot.Read(target.Position, buffer);
                Invariant.Require(read > 0);
                target.Write(buffer, 0, read);
            }
        }

        return Check(path);
    }

    private static SalvagedState? CopyStore(IDisk source, string path)
    {
        foreach (string suffix in ((string[])["", "-wal"]).Where(suffix => source.Exists(StorageLayout.Broker + suffix)))
        {
            using var content = new DiskFileStream(source.Open(StorageLayout.Broker + suffix));
            using FileStream target = File.Create(path + suffix);
            content.CopyTo(target);
        }

        return File.Exists(path) ? Check(path) : null;
    }

    private static SalvagedState? CopyCheckpoint(IDisk source, string path)
    {
        if (!source.Exists(StorageLayout.Checkpoint))
        {
            return null;
        }

        try
        {
            using var content = new DiskFileStream(source.Open(StorageLayout.Checkpoint));
            using FileStream target = File.Create(path);
            SnapshotHeader.Read(content).CopyContent(content, target);
        }
        catch (InvalidSnapshotException)
        {
            return null;
        }

        return Check(path);
    }

    private static SalvagedState? Check(string path)
    {
        try
        {
            if (WalBase.FindProblem(path) is not null)
            {
                return null;
            }

            ChecksumMigration.TryRun(new SqliteFiles(path));
            using SqliteConnection copy = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
            long? version = SqliteFileCheck.ReadVersion(copy);
            if (version > SqliteSchema.FormatVersionMax)
            {
                throw new BackupException($"the state store has format version {version}; salvage it with a newer version of Wiber");
            }

            return version >= SqliteSchema.FormatVersionMin && SqliteFileCheck.IsWhole(copy)
                ? new SalvagedState(
                    path,
                    copy.ReadAll("SELECT cluster, node FROM meta", row => new BrokerStoreIdentity(row.GetString(0), row.GetString(1)))[0],
                    SqliteStateLoader.LoadApplied(copy).Index)
                : null;
        }
        catch (SqliteException exception)
        {
            return SqliteFileCheck.IsDamage(exception) ? null : throw new BackupException($"{path}: {exception.Message}", exception);
        }
    }
}
