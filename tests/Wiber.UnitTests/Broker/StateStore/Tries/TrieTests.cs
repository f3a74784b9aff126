using System.Buffers.Binary;
using System.Text;
using Microsoft.Data.Sqlite;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Node.Broker.StateStore.Tries;

namespace Wiber.UnitTests.Broker.StateStore.Tries;

/// <summary>The hashes share long prefixes, so that a few thousand entries reach every level.</summary>
public sealed class TrieTests : IDisposable
{
    private readonly StoreConnection _connection = SqliteSession.Connect(":memory:", SqliteOpenMode.ReadWriteCreate);
    private readonly Dictionary<KeyHash, long> _newest = [];
    private readonly HashSet<long> _stale = [];
    private readonly Random _random = new(1);
    private readonly TrieWriter _writer;
    private readonly TrieReader _filtered;
    private readonly TrieReader[] _readers;
    private long _offset;

    public TrieTests()
    {
        _connection.Execute(TrieTables.Schema("t"));
        _writer = new TrieWriter(_connection, "t", (_, entry) => _stale.Contains(entry.Offset), mayHaveStale: false);
        _filtered = new TrieReader(_connection, "t", filterBytesMax: 1 << 20);

        // The last reader's caches are so small that they keep evicting.
        _readers = [_filtered, new(_connection, "t"), new(_connection, "t", filterBytesMax: 6_000, summaryBytesMax: 8_000)];
    }

    public void Dispose() => _connection.Dispose();

    [Theory]
    [InlineData(7)]
    [InlineData(13)]
    [InlineData(23)]
    public void A_sweep_never_exposes_an_older_entry_and_frees_all_rows_of_stale_ones(int sharedBits)
    {
        KeyHash[] keys = CreateKeys(12_000, sharedBits);
        for (int round = 0; round < 40; round++)
        {
            _stale.UnionWith(_newest.Values.Where(_ => round % 4 == 0 && _random.Next(10) == 0));
            Write(_random.GetItems(keys, _random.Next(2_500)), hasRemovals: round % 4 == 0);

            Assert.DoesNotContain(_random.GetItems(keys, 500), key => !_readers.All(reader => IsFoundCorrectly(reader, key)));
        }

        var uncached = new TrieReader(_connection, "t", filterBytesMax: 1 << 20);
        Assert.DoesNotContain(keys, key => !IsFoundCorrectly(uncached, key));
        _stale.UnionWith(_newest.Values);
        for (int step = 0; step < 20; step++)
        {
            Write([], hasRemovals: step == 0);
        }

        Assert.Equal((0, 0), (CountEntries(), _connection.ExecuteScalar("SELECT count(*) FROM t_page") as long?));
    }

    [Fact]
    public void Repeated_keys_do_not_make_a_bucket_grow()
    {
        KeyHash[] keys = CreateKeys(300, TrieBucket.TopBits);
        for (int round = 0; round < 100; round++)
        {
            Write(_random.GetItems(keys, 50), hasRemovals: false);

            Assert.InRange(CountEntries(), _newest.Count, _newest.Count * 3 / 2);
        }
    }

    [Fact]
    public void Filters_exclude_most_absent_keys_and_no_stored_key()
    {
        KeyHash[] stored = CreateKeys(12_000, 11);
        foreach (KeyHash[] keys in stored.Chunk(300))
        {
            Write(keys, hasRemovals: false);
        }

        KeyHash[] mixed = [.. stored, .. CreateKeys(2_000, 11)];
        _random.Shuffle(mixed);

        Assert.All(_readers, reader => Assert.DoesNotContain(FindExcluded(reader, mixed), _newest.ContainsKey));
        Assert.InRange(FindExcluded(_filtered, mixed).Count(), 1_500, 2_000);
    }

    [Fact]
    public void A_full_cache_evicts_its_oldest_values()
    {
        var cache = new BucketCache<int>(10_000, bytes => bytes);
        for (int id = 0; id < 20; id++)
        {
            cache.Set(id, 1_000);
            cache.Set(id, 3_000);
        }

        Assert.Equal([17, 18, 19], Enumerable.Range(0, 20).Where(id => cache.TryGet(id, out _)));
    }

    /// <summary>The expected values are those of <c>openssl mac SIPHASH</c>.</summary>
    [Theory]
    [InlineData("", "A3817F04BA25A8E66DF67214C7550293")]
    [InlineData("1234567", "EDD2CA8109CA8BF74376F435C80826E0")]
    [InlineData("12345678", "86DA31E21D1241E0E933A215F9E2FAAE")]
    [InlineData("123e4567-e89b-12d3-a456-426614174000", "E634D61DBA9FC77A69FCB79243387E73")]
    public void SipHash_matches_the_reference(string text, string expected)
    {
        (ulong first, ulong second) =
            new SipHash(Convert.FromHexString("000102030405060708090a0b0c0d0e0f")).Compute(Encoding.ASCII.GetBytes(text));

        Assert.Equal(expected, $"{BinaryPrimitives.ReverseEndianness(first):X16}{BinaryPrimitives.ReverseEndianness(second):X16}");
    }

    private static IEnumerable<KeyHash> FindExcluded(TrieReader reader, KeyHash[] keys) =>
        keys.Chunk(TrieReader.ProbesMax).SelectMany(chunk =>
        {
            bool[] excluded = new bool[chunk.Length];
            reader.Exclude(chunk, excluded);
            return chunk.Where((_, position) => excluded[position]);
        });

    private KeyHash[] CreateKeys(int count, int sharedBits) =>
    [
        .. Enumerable.Range(0, count)
            .Select(_ => new KeyHash(0, (ulong)_random.NextInt64() >> (sharedBits - 1), (ulong)_random.NextInt64())),
    ];

    private long CountEntries() => (long)_connection.ExecuteScalar("SELECT ifnull(sum(length(fingerprints)), 0) / 2 FROM t_head")!;

    private bool IsFoundCorrectly(TrieReader reader, KeyHash key) => reader.Find(key) is { } place
        ? _newest.GetValueOrDefault(key, -1) == place.Offset
        : !_newest.TryGetValue(key, out long offset) || _stale.Contains(offset);

    private void Write(KeyHash[] keys, bool hasRemovals)
    {
        var batch = new TrieBatch();
        batch.Reset(keys.Length);
        foreach (KeyHash key in keys.Distinct())
        {
            batch.Add(key.Topic, TrieEntry.Of(key, new KeyPlace(0, _newest[key] = _offset++, 1)));
        }

        _writer.Write([], batch, hasRemovals);
        _writer.Committed();
        Array.ForEach(_readers, reader => reader.Update(_writer.Written));
    }
}
