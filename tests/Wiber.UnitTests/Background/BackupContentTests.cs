using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Background;

/// <summary>A node does not complete a backup that a restore would reject.</summary>
public sealed class BackupContentTests : IDisposable
{
    private static readonly BrokerStoreIdentity Identity = new("wiber", "n1");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-backup-");
    private readonly ArchivingNode _node = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_backup_fails_if_a_leader_replaces_its_uncommitted_entries()
    {
        using LogStore log = LogStore.Open(new PhysicalDisk(_folder.FullName), new LogStoreOptions
        {
            ClusterName = Identity.Cluster,
            NodeId = new NodeId(Identity.Node),
            NewDisk = 1,
            Group = PeerProtocol.Group,
            SegmentBytes = 64 * 1024,
        });
        var first = new LogIndex(1);
        void Store(Term term, LogIndex? truncateFrom) => log.Persist([new PersistBatch(
            term.Value,
            new HardState(term, null),
            truncateFrom,
            [LogEntry.Seal(Proposal.Of(EntryKind.NoOp, []), first, term, PeerProtocol.Group, 0)])]);
        Store(new Term(1), null);
        using BackupContent content = Take(log, _node.Store);
        Task WriteAsync() => new BackupWriter((_, _) => Task.CompletedTask).WriteAsync(content, CancellationToken.None);
        await WriteAsync();

        Store(new Term(2), first);

        await Assert.ThrowsAsync<BackupException>(WriteAsync);
    }

    [Fact]
    public void An_archive_index_that_was_corrupted_after_startup_is_rejected()
    {
        var log = new TestLog();
        log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        log.AppendTopic("t");
        log.AppendMessages("t", new TestMessage("a"));
        log.AppendCommand(new Reclaim());
        _node.Follow(log);
        _node.Settle();
        Take(_node.Log, _node.Store).Dispose();

        ListedFile file = _node.Archive.View.Files[0].Listed;
        using IDiskFile opened = _node.Disk.Open(file.Path);
        opened.Write([new byte[1]], file.Bytes - ArchiveFile.FooterBytes);

        Assert.Throws<BackupException>(() => Take(_node.Log, _node.Store));
    }

    [Fact]
    public void A_corrupt_state_store_that_SQLite_can_still_copy_is_rejected()
    {
        string path = Path.Combine(_folder.FullName, StorageLayout.Broker);
        using SqliteBrokerStore store = SqliteBrokerStore.Open(path, Identity, LogIndex.Zero, NullLogger.Instance);
        Take(_node.Log, store).Dispose();

        using SqliteConnection connection = SqliteSession.Connect(path, SqliteOpenMode.ReadWrite);
        connection.Execute("PRAGMA ignore_check_constraints = ON");
        connection.Execute("UPDATE id_hash SET only_row = 3");

        Assert.Throws<BackupException>(() => Take(_node.Log, store));
    }

    private BackupContent Take(LogStore log, IBrokerStore store) =>
        BackupContent.Take(log, _node.Archive, store, _node.Broker, Identity, isConfirmed: false);
}
