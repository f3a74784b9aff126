using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Broker.StateStore.Tries;
using Wiber.Node.Raft;

namespace Wiber.UnitTests.Broker.StateStore;

/// <summary>The key index in SQLite. The tests write hashes directly, so that few keys fill the lower levels.</summary>
public sealed class SqliteKeyTests : IDisposable
{
    private const int Megabyte = 1024 * 1024;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-keys-");
    private readonly TestLog _log = new();
    private readonly Random _random = new(1);
    private readonly Dictionary<KeyHash, KeyPlace> _expected = [];
    private readonly SqliteBrokerStore _store;
    private readonly MessageBroker _broker;
    private long _offset;

    public SqliteKeyTests()
    {
        _store = SqliteBrokerStore.Open(StorePath, new BrokerStoreIdentity("wiber", "n1"), LogIndex.Zero, NullLogger.Instance);
        _broker = TestBroker.Open(_store, _log);
        _broker.CreateTopics(_log, "first", "second");
    }

    private string StorePath => Path.Combine(_folder.FullName, "broker.db");

    private long WalBytes => new FileInfo(StorePath + "-wal").Length;

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public void The_newest_place_of_a_key_is_found_at_every_depth_until_its_topic_is_deleted()
    {
        KeyHash[] keys =
        [
            .. Enumerable.Range(0, 40_000).Select(
                each => new KeyHash(each % 2, (ulong)_random.NextInt64() >> (5 * (each % 7)), RollingHash.Mix(0, (ulong)each))),
        ];
        for (int round = 0; round < 30; round++)
        {
            Write(_random.GetItems(keys, _random.Next(1, 8_000)));
            Assert.DoesNotContain(_random.GetItems(keys, 200), key => _store.FindKey(key) != FindExpected(key));
        }

        // The installed copy has no cached summaries.
        using var snapshot = new MemoryStream(_store.TakeSnapshot());
        _store.Install(SnapshotHeader.Read(snapshot), snapshot);
        Assert.DoesNotContain(keys, key => _store.FindKey(key) != FindExpected(key));
        _broker.Apply(_log.AppendCommand(new DeleteTopic("first")));
        _broker.Checkpoint(_store);
        Assert.DoesNotContain(keys, key => _store.FindKey(key) != (key.Topic == 0 ? null : FindExpected(key)));
    }

    [Fact]
    public void A_key_that_moves_down_is_found_between_the_commit_and_the_update_of_the_summaries()
    {
        KeyHash[] keys = [.. Enumerable.Range(0, 3_000).Select(each => new KeyHash(0, (ulong)each << 45, (ulong)each))];
        Write(keys[..1]);
        using var lookup = new SqliteApplierLookup(SqliteSession.Connect(StorePath, SqliteOpenMode.ReadOnly));
        lookup.Refresh([new BucketSummary(TrieBucket.Of(0, TrieBucket.TopBits, 0).Id, false, [(ushort)keys[0].Low])], []);

        lookup.Pin();
        Write(keys[1..]);

        Assert.Equal(_expected[keys[0]], lookup.FindKey(keys[0]));
    }

    [Fact]
    public async Task Writes_wait_for_a_copy_that_has_kept_the_write_ahead_log_from_being_reused()
    {
        KeyHash[] keys = [.. Enumerable.Range(0, 30_000).Select(each => KeyHash.Of(0, 0, BitConverter.GetBytes(each)))];
        Write(keys);
        var writer = new Thread(() => Enumerable.Range(0, 150).ToList().ForEach(_ => Write(_random.GetItems(keys, 2_000))));

        // A copy is too quick to catch. A reader has the same effect on the log, and an installation holds the same lock.
        var snapshot = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
        Task install = Task.Run(() => _store.Install(new SnapshotHeader(default, 2, 0), snapshot.Reader.AsStream()));
        await snapshot.Writer.WriteAsync(new byte[1]);
        bool hasStopped;
        long walBytes;
        using (SqliteConnection reader = SqliteSession.Connect(StorePath, SqliteOpenMode.ReadOnly))
        {
            reader.Execute("BEGIN; SELECT count(*) FROM meta");
            writer.Start();
            hasStopped = SpinWait.SpinUntil(
                () => !writer.IsAlive || (WalBytes > 32 * Megabyte && writer.ThreadState.HasFlag(ThreadState.WaitSleepJoin)),
                TimeSpan.FromMinutes(2));
            walBytes = WalBytes;
        }

        await snapshot.Writer.CompleteAsync();
        await Assert.ThrowsAsync<InvalidSnapshotException>(() => install);
        Assert.True(writer.Join(TimeSpan.FromMinutes(2)) && hasStopped);
        Assert.InRange(walBytes, 32 * Megabyte, 36 * Megabyte);
        Assert.InRange(WalBytes, 1, 20 * Megabyte);
    }

    [Fact]
    public void The_table_key_bucket_is_converted_and_its_upper_rows_win()
    {
        KeyHash updated = KeyHash.Of(0, 0, "updated"u8), old = KeyHash.Of(0, 0, "old"u8);
        _store.Dispose();
        using (SqliteConnection file = SqliteSession.Connect(StorePath, SqliteOpenMode.ReadWrite))
        {
            file.Execute("CREATE TABLE key_bucket (id INTEGER PRIMARY KEY, has_children INTEGER NOT NULL, entries BLOB NOT NULL)");
            using var insert = new SqliteStatement(file, "INSERT INTO key_bucket VALUES (?, 0, ?)");
            TrieEntry[] entries = [TrieEntry.Of(updated, new(0, 3, 9)), TrieEntry.Of(updated, new(0, 1, 9)), TrieEntry.Of(old, new(0, 2, 9))];
            insert.Bind(1L << 9).Bind(MemoryMarshal.AsBytes(entries.AsSpan(..1))).Run();
            insert.Bind(1L << 11).Bind(MemoryMarshal.AsBytes(entries.AsSpan(1..))).Run();
        }

        for (int start = 0; start < 2; start++)
        {
            using var store = SqliteBrokerStore.Open(StorePath, new("wiber", "n1"), new LogIndex(100), NullLogger.Instance);
            Assert.Equal((3, 2), (store.FindKey(updated)?.Offset, store.FindKey(old)?.Offset));
        }
    }

    private KeyPlace? FindExpected(KeyHash key) => _expected.TryGetValue(key, out KeyPlace place) ? place : null;

    private void Write(KeyHash[] keys)
    {
        _broker.Apply(_log.AppendNoOp());
        BrokerDelta delta = _broker.TryFreeze()!;
        foreach (KeyHash key in keys)
        {
            _expected[key] = delta.Compaction.Keys[key] = new KeyPlace(_random.Next(1_000), _offset++, _random.Next(1_000));
        }

        _store.Write(delta);
        _broker.Written();
    }
}
