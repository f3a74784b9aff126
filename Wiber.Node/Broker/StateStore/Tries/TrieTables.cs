using System.Runtime.InteropServices;

namespace Wiber.Node.Broker.StateStore.Tries;

/// <summary>
/// Reads and writes the rows of a trie's buckets. A bucket has a head row with its summary and its tail, and one row for each full
/// page of entries. An append therefore rewrites only the head.
/// </summary>
/// <param name="connection">The file.</param>
/// <param name="name">The prefix of the two tables: <see cref="Keys"/> or <see cref="Ids"/>.</param>
internal sealed class TrieTables(StoreConnection connection, string name)
{
    public const string Keys = "key";
    public const string Ids = "id";

    private readonly SqliteStatement _head =
        connection.Prepare($"SELECT has_children, repeats, fingerprints, tail FROM {name}_head WHERE id = ?");

    private readonly SqliteStatement _page = connection.Prepare($"SELECT entries FROM {name}_page WHERE id = ?");
    private readonly SqliteStatement _next = connection.Prepare($"SELECT id FROM {name}_head WHERE id > ? ORDER BY id LIMIT 1");
    private readonly SqliteStatement _deleteHeads = connection.Prepare($"DELETE FROM {name}_head WHERE id >= ? AND id < ?");
    private readonly SqliteStatement _deletePages = connection.Prepare($"DELETE FROM {name}_page WHERE id >= ? AND id < ?");

    private readonly SqliteStatement _saveHead = connection.Prepare(
        $"INSERT INTO {name}_head VALUES (?1, ?2, ?3, ?4, ?5) "
            + "ON CONFLICT DO UPDATE SET has_children = ?2, repeats = ?3, fingerprints = ?4, tail = ?5");

    private readonly SqliteStatement _savePage =
        connection.Prepare($"INSERT INTO {name}_page VALUES (?1, ?2) ON CONFLICT DO UPDATE SET entries = ?2");

    public static string Schema(string name) => $"""
        CREATE TABLE IF NOT EXISTS {name}_head (
            id INTEGER PRIMARY KEY, has_children INTEGER NOT NULL, repeats INTEGER NOT NULL,
            fingerprints BLOB NOT NULL, tail BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS {name}_page (id INTEGER PRIMARY KEY, entries BLOB NOT NULL);
        """;

    /// <summary>Reads the head of a bucket, which is empty if the bucket does not exist, and appends its tail to a list.</summary>
    /// <param name="bucket">The bucket.</param>
    /// <param name="added">The number of fingerprints for which to leave space at the end.</param>
    /// <param name="tail">Receives the entries after the last full page.</param>
    /// <returns>The summary, and about how many of the entries have a newer one with the same hash.</returns>
    public (BucketSummary Summary, int Repeats) ReadHead(TrieBucket bucket, int added, List<TrieEntry> tail)
    {
        bool exists = _head.Bind(bucket.Id).TryRead();
        ReadOnlySpan<ushort> stored = exists ? MemoryMarshal.Cast<byte, ushort>(_head.GetBlob(2)) : [];
        var summary = new BucketSummary(bucket.Id, exists && _head.GetInt64(0) != 0, new ushort[stored.Length + added]);
        stored.CopyTo(summary.Fingerprints);
        int repeats = exists ? (int)_head.GetInt64(1) : 0;
        tail.AddRange(exists ? TrieEntry.Cast(_head.GetBlob(3)) : []);
        _head.Reset();
        return (summary, repeats);
    }

    /// <summary>Inserts the entries of the first pages of a bucket at the start of a list.</summary>
    public void PrependPages(TrieBucket bucket, int pages, List<TrieEntry> entries)
    {
        int paged = pages * TrieBucket.PageEntries;
        CollectionsMarshal.SetCount(entries, paged + entries.Count);
        Span<TrieEntry> all = CollectionsMarshal.AsSpan(entries);
        all[..^paged].CopyTo(all[paged..]);
        for (int page = 0; page < pages; page++)
        {
            Invariant.Require(_page.Bind(bucket.PageId(page)).TryRead());
            TrieEntry.Cast(_page.GetBlob(0)).CopyTo(all[(page * TrieBucket.PageEntries)..]);
            _page.Reset();
        }
    }

    /// <summary>
    /// Writes the head and the last entries of a bucket, which must start at a page. Rows of later pages stay for reuse, because
    /// deleting a row and inserting it again would also rewrite its neighbors.
    /// </summary>
    public void Save(TrieBucket bucket, BucketSummary summary, int repeats, ReadOnlySpan<TrieEntry> last)
    {
        int count = summary.Fingerprints.Length;
        for (int page = (count - last.Length) / TrieBucket.PageEntries; page < TrieBucket.PagesOf(count); page++)
        {
            _savePage.Bind(bucket.PageId(page)).Bind(MemoryMarshal.AsBytes(last[..TrieBucket.PageEntries])).Run();
            last = last[TrieBucket.PageEntries..];
        }

        if (count == 0 && !summary.HasChildren)
        {
            _deleteHeads.Bind(bucket.Id).Bind(bucket.Id + 1).Run();
            return;
        }

        _saveHead.Bind(bucket.Id).Bind(summary.HasChildren ? 1L : 0L).Bind(repeats)
            .Bind(MemoryMarshal.AsBytes(summary.Fingerprints.AsSpan())).Bind(MemoryMarshal.AsBytes(last)).Run();
    }

    /// <summary>Deletes the rows that a bucket with this many entries has kept for reuse.</summary>
    public void DeleteSparePages(TrieBucket bucket, int count) =>
        _deletePages.Bind(bucket.PageId(TrieBucket.PagesOf(count))).Bind(bucket.EndPageId).Run();

    public void DeleteTopic(int topic)
    {
        _deleteHeads.Bind(TrieBucket.FirstIdOf(topic)).Bind(TrieBucket.FirstIdOf(topic + 1L)).Run();
        _deletePages.Bind(TrieBucket.FirstIdOf(topic)).Bind(TrieBucket.FirstIdOf(topic + 1L)).Run();
    }

    /// <summary>The first bucket after a row id, or null. Within a topic, parents come before their children.</summary>
    public TrieBucket? FindNext(long id) => _next.Bind(id).ReadInt64() is { } next ? TrieBucket.FromId(next) : null;
}
