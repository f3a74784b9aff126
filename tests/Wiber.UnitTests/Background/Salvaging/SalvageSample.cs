using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Archiving;
using Wiber.Node.Background.Backups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Broker.Transactions;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Space;
using Wiber.Protocol.Messages;
using Wiber.Simulation.Storage;
using Wiber.UnitTests.Broker.Archiving;

namespace Wiber.UnitTests.Background.Salvaging;

/// <summary>
/// The files of a node and its backup. Rounds 0 to 19 are archived, the state store has applied the log up to round 34, and rounds
/// 35 to 39 are only in the log. Every round writes to a plain, a compacted and a transactional topic.
/// </summary>
public sealed class SalvageSample : IAsyncLifetime
{
    internal const string Backup = "saved.wiberbackup";

    internal static readonly BrokerStoreIdentity Identity = new("wiber", "n1");

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-sample-").FullName;
    private readonly ArchivingNode _node = new(null, new ArchiveOptions { MergeFilesMin = 100 }, segmentBytes: 4096);
    private ProducerEpoch _producer;

    internal TestLog Log { get; } = new();

    internal Dictionary<string, byte[]> Files { get; } = [];

    internal MessageBroker Broker => _node.Broker;

    internal ArchiveFile FirstFile => _node.Archive.View.Files[0];

    public async ValueTask InitializeAsync()
    {
        Log.AppendCommand(new RaiseVersion(ClusterVersion.Newest, LogIndex.Zero));
        Log.AppendTopic("plain");
        Log.AppendTopic("table", TopicConfig.Default with { Compaction = CompactionConfig.Default });
        Log.AppendTopic("ledger");
        Log.AppendCommand(new InitTransactions("p", ProducerEpoch.None, 1_000));
        string path = Path.Combine(_folder, StorageLayout.Broker);
        using (SqliteBrokerStore store = SqliteBrokerStore.Open(path, Identity, LogIndex.Zero, NullLogger.Instance))
        {
            var broker = new MessageBroker(store, Log);
            Publish(broker, 0, 20);
            Log.AppendCommand(new Reclaim());
            _node.Follow(Log);
            _node.Settle();
            broker.ApplyAll(Log);
            broker.Checkpoint(store);
            _node.Checkpoint.Save(store, SpaceLedger.Unlimited);
            Log.AppendCommand(new DeleteMessage(0, 0, 3));
            Publish(broker, 20, 35);
            broker.Checkpoint(store);
            Publish(broker, 35, 40);
            _node.Follow(Log);

            using var backup = new MemoryStream();
            using BackupContent content =
                BackupContent.Take(_node.Log, _node.Archive, store, broker, Identity, isConfirmed: false);
            await new BackupWriter((bytes, token) => backup.WriteAsync(bytes, token).AsTask()).WriteAsync(content, default);
            Files[Backup] = backup.ToArray();
        }

        Files[StorageLayout.Broker] = await File.ReadAllBytesAsync(path);
        foreach (string name in _node.Paths.Append(StorageLayout.Checkpoint))
        {
            Files[name] = _node.Disk.ReadAll(name);
        }

        Files[StorageLayout.Members] = EncodeMembers(1);
    }

    public ValueTask DisposeAsync()
    {
        Directory.Delete(_folder, recursive: true);
        return ValueTask.CompletedTask;
    }

    internal static byte[] EncodeMembers(int count)
    {
        var disk = new SimulatedDisk();
        var membership = new Membership(
            Enumerable.Range(1, count).Select(n => new Member(new NodeId($"n{n}", 1), MemberRole.Voter, $"host{n}", 1, 2)));
        using MembersFile file = MembersFile.Open(disk, isNew: true);
        file.Save(LogIndex.Zero, new PlacedMembership(new LogIndex(1), membership));
        return disk.ReadAll(StorageLayout.Members);
    }

    /// <summary>Every third transaction is aborted, and the one of round 34 stays open.</summary>
    private void Publish(MessageBroker broker, int first, int end)
    {
        for (int round = first; round < end; round++)
        {
            Log.AppendMessages("plain", new($"plain {round}.", $"id-{round}"), new("duplicate", "id-0"), new($"second {round}."));
            Log.AppendMessages("table", new TestMessage($"table {round}.", Key: round % 2 == 0 ? "hot" : $"key-{round}"));
            _producer = broker.ApplyAll(Log).LastOrDefault(each => each.Transaction is not null)?.Transaction!.Producer ?? _producer;
            if (round <= 34)
            {
                var numbers = new RecordNumbers(_producer.ProducerId, _producer.Epoch, 0);
                broker.Apply(
                    Log.AppendNumbered("ledger", TransactionMark.Add(numbers, mayOpen: true), new TestMessage($"ledger {round}.")));
            }

            if (round < 34)
            {
                var decide = new EndTransaction("p", _producer, round % 3 != 2, RaisesEpoch: true);
                _producer = broker.Apply(Log.AppendCommand(decide)).Transaction!.Producer;
            }
        }
    }
}
