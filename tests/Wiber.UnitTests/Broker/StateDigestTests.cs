using System.IO.Compression;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker;

/// <summary>What the digest covers. Tests of restarts and snapshots compare it too, through <see cref="BrokerProbe"/>.</summary>
public sealed class StateDigestTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-digest-");

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>If the hash changes, raise the version, or a rolling upgrade rebuilds healthy nodes.</summary>
    [Fact]
    public void The_digest_changes_only_with_its_version()
    {
        BrokerState state = LoadSample("0.3.0");
        long hash = DigestHash.Of([.. Digests(state, StateDigest.RowsPerSlice), .. Digests(state, rowsPerSlice: 4)]).Value;

        Assert.Equal((2, 8_192, 3898164485304736276), (StateDigest.Version, StateDigest.RowsPerSlice, hash));
    }

    [Theory]
    [InlineData("format-2")]
    [InlineData("version-2")]
    [InlineData("0.2.0")]
    public void The_state_that_a_release_stored_has_the_digest_of_a_replay(string sample)
    {
        BrokerState stored = LoadSample(sample);
        using LogStore log = LogStore.Open(
            new PhysicalDisk(_folder.FullName),
            new LogStoreOptions { ClusterName = "test", NodeId = new NodeId("n1"), NewDisk = 0, Group = 1 });
        var replayed = new MessageBroker(new MemoryBrokerStore(), new TestLog());
        while (replayed.AppliedIndex < stored.Applied.Index)
        {
            replayed.Apply(log.Read(replayed.AppliedIndex.Next, stored.Applied.Index, 1)[0]);
        }

        Assert.Equal([replayed.TryDigest(stored.Applied.Index, 0)!.Hash], Digests(stored, StateDigest.RowsPerSlice));
    }

    [Fact]
    public void A_change_of_any_kind_of_row_shows_in_a_slice()
    {
        BrokerState state = LoadSample("0.3.0");
        GroupRows groups = state.Groups;
        long[] digests = Digests(state, rowsPerSlice: 4);
        GroupRows[] otherGroups =
        [
            groups with { Groups = ChangeLast(groups.Groups, row => row with { Generation = 99 }) },
            groups with { Offsets = ChangeLast(groups.Offsets, row => row with { Committed = row.Committed with { Offset = 99 } }) },
            groups with { Jobs = ChangeLast(groups.Jobs, row => row with { State = row.State with { Attempts = 99 } }) },
        ];
        BrokerState[] others =
        [
            state with { Topics = ChangeLast(state.Topics, row => row with { Config = row.Config with { RetentionMs = 99 } }) },
            state with { Partitions = ChangeLast(state.Partitions, row => row with { TimestampUsMax = 99 }) },
            state with { OffsetIndex = ChangeLast(state.OffsetIndex, row => row with { Item = row.Item with { BaseOffset = 99 } }) },
            state with { Holes = ChangeLast(state.Holes, row => row with { Offset = row.Offset - 1 }) },
            state with { LiveBlocks = ChangeLast(state.LiveBlocks, row => row with { Block = row.Block with { Latest = 99 } }) },
            state with { Producers = ChangeLast(state.Producers, row => row with { Batches = [] }) },
            state with { Transactions = [.. state.Transactions.Skip(1)] },
            state with { Transactions = [.. state.Transactions.SkipLast(1)] },
            state with { Tokens = new TokenState([], state.Tokens.Revoked) },
            .. otherGroups.Select(rows => state with { Groups = rows }),
        ];

        Assert.True(digests.Length > 1);
        Assert.All(others, other => Assert.NotEqual(digests, Digests(other, rowsPerSlice: 4)));

        // Retention relies on the first three, and starts after any one slice.
        Assert.All(others[..3], other => Assert.Empty(digests.Intersect(Digests(other, rowsPerSlice: 4))));
    }

    [Fact]
    public void A_replay_takes_only_the_allowed_digests()
    {
        var log = new TestLog();
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), log);
        broker.AllowDigests();
        for (int entry = 0; entry < 20; entry++)
        {
            log.TimestampUs += entry % 2 == 0 ? 2_000_000 : 0;
            broker.Apply(log.AppendNoOp());
        }

        Assert.Equal([1UL, 3, 5, 7], broker.RecentDigests.Select(digest => digest.Index.Value));
    }

    private static T[] ChangeLast<T>(IReadOnlyList<T> rows, Func<T, T> change) => [.. rows.SkipLast(1), change(rows[^1])];

    private static long[] Digests(BrokerState stored, int rowsPerSlice)
    {
        var state = new AppliedState(stored, new MemoryBrokerStore(), new ConsumerGroups());
        int slices = StateDigest.Of(state, 0, rowsPerSlice).Slice.Count;
        return [.. Enumerable.Range(0, slices).Select(turn => StateDigest.Of(state, (uint)turn, rowsPerSlice).Hash)];
    }

    private BrokerState LoadSample(string sample, [CallerFilePath] string source = "")
    {
        string samples = Path.Combine(Path.GetDirectoryName(source)!, "../../Wiber.ClusterTests/Samples");
        ZipFile.ExtractToDirectory(Path.Combine(samples, sample, "folder.zip"), _folder.FullName);
        using var store = SqliteBrokerStore.Open(
            Path.Combine(_folder.FullName, "broker.db"), new BrokerStoreIdentity("test", "n1"), new LogIndex(1_000), NullLogger.Instance);
        BrokerState state = store.Load();
        Assert.NotEmpty(state.Topics);
        return state;
    }
}
