using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Checksums;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Space;
using Wiber.Testing;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>A corrupt state store returns no wrong result, and the files of earlier releases get checksums.</summary>
public sealed class StateChecksumTests : IDisposable
{
    private const int Ids = 2_000;
    private const int Page = PageChecksum.PageBytes;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-checksums-");
    private readonly TestLog _log = new();
    private readonly string _expected;

    public StateChecksumTests()
    {
        using SqliteBrokerStore store = Open();
        MessageBroker broker = TestBroker.Open(store, _log);
        broker.CreateTopics(_log, "orders");
        broker.Apply(_log.AppendMessages("orders", [.. Enumerable.Range(0, Ids).Select(id => new TestMessage("m", $"{id}"))]));
        broker.Checkpoint(store);
        _expected = broker.Describe();
    }

    private string FilePath => Path.Combine(_folder.FullName, "broker.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Seeded_corruptions_are_repaired_from_the_log_and_never_returned()
    {
        int seeds = SeededSearch.Scale(40);
        byte[] intact = File.ReadAllBytes(FilePath);
        for (int seed = 0; seed < seeds; seed++)
        {
            File.WriteAllBytes(FilePath, Corrupt([.. intact], seed));
            try
            {
                AssertState();
            }
            catch (BrokerStoreException exception) when (exception.IsCorrupt)
            {
                AssertState();
            }
        }
    }

    [Fact]
    public void The_first_checkpoint_is_written_if_only_one_copy_fits()
    {
        using SqliteBrokerStore store = Open();
        var space = new SpaceLedger(() => new Volume(5_000_000 - store.DiskBytes, 100_000_000), () => 10_000_000);
        store.Space = space;
        using IDisposable rest = space.Reserve(SpacePurpose.Rewrite, space.Available(SpacePurpose.Rewrite) - store.CopyBytes - Page);
        var checkpoint = new StateCheckpoint(new PhysicalDisk(_folder.FullName));

        checkpoint.Save(store, space);

        Assert.Equal(_log.LastIndex, checkpoint.Applied);
    }

    [Fact]
    public void A_large_checkpoint_is_synced_in_steps()
    {
        using SqliteBrokerStore store = Open();
        var space = new SpaceLedger(() => new Volume(1L << 30, 1L << 31), () => 0);
        var counters = new StorageCounters();
        var checkpoint = new StateCheckpoint(new MeteredDisk(new PhysicalDisk(_folder.FullName), counters));
        checkpoint.Save(store, space);
        long syncsOfSmall = counters.Syncs;
        using (SqliteConnection connection = SqliteSession.Connect(FilePath, SqliteOpenMode.ReadWrite))
        {
            connection.Execute($"CREATE TABLE padding AS SELECT zeroblob({3 * IDiskFile.SyncStepBytes})");
        }

        checkpoint.Save(store, space);

        Assert.Equal((2 * syncsOfSmall) + 3, counters.Syncs);
    }

    [Fact]
    public void A_flipped_bit_in_the_loaded_state_is_found_at_startup()
    {
        FlipTopicName();

        AssertState();

        Assert.True(File.Exists(FilePath + ".unusable"));
    }

    [Fact]
    public void A_page_that_becomes_corrupt_while_the_store_is_open_is_reported_and_not_copied()
    {
        using (SqliteBrokerStore store = Open())
        {
            Exception? reported = null;
            store.OnCorruption = exception => reported = exception;
            FlipTopicName();

            Assert.Same(Assert.Throws<BrokerStoreException>(store.CreateSnapshot), reported);
        }

        Assert.False(File.Exists(FilePath));
        AssertState();
    }

    [UnixFact("Windows locks open files")]
    public void The_scrub_finds_any_change_to_the_files_of_an_open_store()
    {
        byte[] older = File.ReadAllBytes(FilePath);
        Action[] changes =
        [
            FlipTopicName,
            () => Flip("added"u8, FilePath + "-wal"),
            () => File.Delete(FilePath),
            () => File.Delete(FilePath + "-wal"),
            () => File.WriteAllBytes(FilePath + "-wal", []),
            () => LiveFile.Write(FilePath, older),
        ];
        Assert.All(changes, change =>
        {
            AddTopic().Dispose();
            using SqliteBrokerStore store = AddTopic();
            store.Scrub(int.MaxValue);

            change();

            Assert.True(Assert.Throws<BrokerStoreException>(() => store.Scrub(int.MaxValue)).IsCorrupt);
        });
    }

    [UnixFact("Windows locks open files")]
    public void A_corrupt_page_of_the_write_ahead_log_does_not_get_a_valid_checksum_on_closing()
    {
        using (AddTopic())
        {
            Flip("added"u8, FilePath + "-wal");
        }

        Assert.False(File.Exists(FilePath));
    }

    [UnixFact("Windows locks open files")]
    public void A_write_ahead_log_is_replayed_only_over_the_file_that_it_continues()
    {
        List<(byte[] File, byte[] Wal)> crashes = [];
        for (int run = 0; run < 3; run++)
        {
            using SqliteBrokerStore store = AddTopic();
            crashes.Add((LiveFile.Read(FilePath), File.ReadAllBytes(FilePath + "-wal")));
        }

        bool IsKept(int file, int wal)
        {
            File.WriteAllBytes(FilePath, crashes[file].File);
            File.WriteAllBytes(FilePath + "-wal", crashes[wal].Wal);
            using SqliteBrokerStore store = Open();
            return store.Load().Applied != RollingHash.Start;
        }

        Assert.Equal((true, true, false, false), (IsKept(1, 1), IsKept(2, 1), IsKept(0, 1), IsKept(2, 0)));
    }

    [Fact]
    public void A_copy_that_becomes_corrupt_is_not_sent()
    {
        using SqliteBrokerStore store = Open();
        using IBrokerSnapshot snapshot = store.CreateSnapshot();

        Flip("orders"u8, Directory.GetFiles(Path.Combine(_folder.FullName, "snapshot")).Single());

        Assert.Throws<BrokerStoreException>(() => snapshot.Read(1, new byte[snapshot.Length]));
    }

    [Fact]
    public void A_value_that_spans_pages_is_verified()
    {
        Execute(ChecksumVfs.Name, "CREATE TABLE large AS SELECT hex(zeroblob(9000)) || 'needle' || hex(zeroblob(9000)) AS value");
        Execute(ChecksumVfs.Name, "SELECT value FROM large");

        Flip("needle"u8);

        Assert.Throws<SqliteException>(() => Execute(ChecksumVfs.Name, "SELECT value FROM large"));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("8f0f1c0e-5b0a-4c52-9d51-0c7f6b1f7a11", true)]
    [InlineData("", false)]
    public void A_file_that_an_earlier_release_has_written_is_kept_and_gets_checksums(string boot, bool hadChecksums)
    {
        if (!hadChecksums)
        {
            RemoveReservedSpace();
        }

        Execute(vfs: null, $"UPDATE meta SET boot = '{boot}'; CREATE TABLE changed AS SELECT zeroblob(20000)");
        byte[] content = File.ReadAllBytes(FilePath);
        Assert.Equal(hadChecksums, PageChecksum.IsEnabledIn(content));
        string snapshot = Path.Combine(_folder.FullName, "snapshot.db");
        File.WriteAllBytes(snapshot, content);

        using (SqliteBrokerStore store = Open())
        {
            Assert.Equal(_expected, TestBroker.Open(store, _log).Describe());
            SqliteAdoption.Adopt(snapshot, "wiber", store.Load().Applied, new BrokerStoreIdentity("wiber", "n2"));
        }

        Assert.All([FilePath, snapshot], path => Assert.All(
            LiveFile.Read(path).Chunk(Page), (page, index) => Assert.True(PageChecksum.Matches(page, index * Page))));
    }

    [Fact]
    public void A_snapshot_that_was_corrupt_before_it_was_sent_is_rejected()
    {
        FlipTopicName();

        var failure = Assert.Throws<InvalidSnapshotException>(
            () => SqliteAdoption.Adopt(FilePath, "wiber", RollingHash.Start, new BrokerStoreIdentity("wiber", "n2")));

        Assert.Matches("corrupt|malformed", failure.Message);
    }

    private static byte[] Corrupt(byte[] file, int seed)
    {
        var random = new Random(seed);
        Span<byte> PickPage() => file.AsSpan(random.Next(file.Length / Page) * Page, Page);
        int[] used = [.. Enumerable.Range(0, file.Length).Where(position => file[position] != 0)];
        switch (seed % 5)
        {
            case 0:
                return file[..random.Next(file.Length)];
            case 1:
                PickPage().Clear();
                break;
            case 2:
                PickPage().CopyTo(PickPage());
                break;
            case 3:
                file[random.Next(PageChecksum.FileHeaderBytes)] ^= (byte)(1 << random.Next(8));
                break;
            default:
                file[used[random.Next(used.Length)]] ^= (byte)(1 << random.Next(8));
                break;
        }

        return file;
    }

    private SqliteBrokerStore Open() =>
        SqliteBrokerStore.Open(FilePath, new BrokerStoreIdentity("wiber", "n1"), _log.LastIndex, NullLogger.Instance);

    /// <summary>Returns the open store, with the topic in its write-ahead log.</summary>
    private SqliteBrokerStore AddTopic()
    {
        SqliteBrokerStore store = Open();
        MessageBroker broker = TestBroker.Open(store, _log);
        if (broker.AppliedIndex < _log.LastIndex)
        {
            broker.ApplyAll(_log);
        }

        broker.CreateTopics(_log, $"added{_log.Count}");
        broker.Checkpoint(store);
        return store;
    }

    private void AssertState()
    {
        using SqliteBrokerStore store = Open();
        MessageBroker broker = TestBroker.Open(store, _log);
        if (broker.AppliedIndex < _log.LastIndex)
        {
            broker.ApplyAll(_log);
            broker.Checkpoint(store);
        }

        Assert.Equal(_expected, broker.Describe());
        for (int id = 0; id < Ids; id++)
        {
            Assert.True(store.TryFindMessageId(0, System.Text.Encoding.UTF8.GetBytes($"{id}"), out var place));
            Assert.Equal(id, place.Offset);
        }
    }

    private void FlipTopicName() => Flip("orders"u8);

    private void Flip(ReadOnlySpan<byte> text, string? path = null)
    {
        using FileStream file = LiveFile.Open(path ?? FilePath, FileAccess.ReadWrite);
        byte[] content = new byte[file.Length];
        file.ReadExactly(content);
        file.Position = content.AsSpan().IndexOf(text);
        file.WriteByte((byte)(text[0] ^ 1));
    }

    private void Execute(string? vfs, string sql)
    {
        using SqliteConnection connection = SqliteSession.Connect(FilePath, SqliteOpenMode.ReadWrite, vfs: vfs);
        connection.Execute(sql);
    }

    /// <summary>Copies the tables one by one, because VACUUM keeps the reserved space.</summary>
    private void RemoveReservedSpace()
    {
        File.Move(FilePath, FilePath + ".source");
        using var connection = new SqliteConnection($"Data Source={FilePath};Pooling=False");
        connection.Open();
        connection.Execute($"PRAGMA synchronous = OFF; ATTACH '{FilePath}.source' AS source");
        connection.ReadAll(
            "SELECT sql, name FROM source.sqlite_master WHERE type = 'table'",
            row => $"{row.GetString(0)}; INSERT INTO main.{row.GetString(1)} SELECT * FROM source.{row.GetString(1)}")
            .ForEach(connection.Execute);
    }
}
