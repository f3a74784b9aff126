using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Wiber.Node.Broker.StateStore.Checksums;

/// <summary>
/// Compares an open state store's files with its <see cref="KnownPages"/>, which all its connections share. Call the methods on the
/// writing thread.
/// </summary>
internal sealed class StateVerifier : IDisposable
{
    private const int WalHeaderBytes = 32;
    private const int FrameHeaderBytes = 24;

    /// <summary>They include the table <c>meta</c>, which differs in every older copy of the file.</summary>
    private const int LeadingPages = 3;

    private static readonly ConcurrentDictionary<int, StateVerifier> Open = new();
    private static int s_lastId;

    private readonly int _id = Interlocked.Increment(ref s_lastId);
    private readonly SqliteConnection _writer;
    private readonly string _path;
    private readonly bool _hadFreePages;
    private volatile bool _isCorrupt;
    private int _nextPage;
    private int _nextFrame;

    public StateVerifier(SqliteConnection writer)
    {
        _writer = writer;
        _path = PathOf(writer);
        _hadFreePages = writer.ReadPragma("freelist_count") > 0;

        // A write-ahead log that remains can cover pages that an interrupted checkpoint has left undefined.
        bool isDefined = ChecksumVfs.HasChecksums(writer) && !ChecksumVfs.HasWal(_path);
        Pages = new KnownPages(0, PageChecksum.PageBytes, isDefined ? (int)(new FileInfo(_path).Length / PageChecksum.PageBytes) : 0);
        Open[_id] = this;
        ChecksumVfs.Attach(writer, _id);
    }

    public KnownPages Pages { get; }

    public KnownPages Frames { get; } = new(WalHeaderBytes + FrameHeaderBytes, FrameHeaderBytes + PageChecksum.PageBytes, 0);

    /// <summary>Also covers the checkpoint on closing, whose errors SQLite does not report.</summary>
    public bool IsCorrupt => _isCorrupt;

    public static StateVerifier? Find(int id) => Open.GetValueOrDefault(id);

    /// <summary>Verifies the reads of another connection too, if its file is an open store.</summary>
    public static void Attach(SqliteConnection connection)
    {
        string path = PathOf(connection);
        if (Open.Values.Where(each => each._path == path).MaxBy(each => each._id) is { } verifier)
        {
            ChecksumVfs.Attach(connection, verifier._id);
        }
    }

    public void ReportCorruption() => _isCorrupt = true;

    /// <summary>Checks that the files were not deleted, truncated or replaced.</summary>
    /// <exception cref="SqliteException">The store is corrupt.</exception>
    public void CheckFiles() => Require(AreAtPaths() && Enumerable.Range(0, LeadingPages).All(index => IsIntact(Pages, index) != false));

    /// <summary>Verifies the next part of each file. Returns false after a read error; the next call reads that page again.</summary>
    /// <exception cref="SqliteException">The store is corrupt.</exception>
    public bool Scrub(int bytes)
    {
        CheckFiles();
        return Scrub(Pages, ref _nextPage, bytes) & Scrub(Frames, ref _nextFrame, bytes);
    }

    public void Dispose() => Open.TryRemove(_id, out _);

    /// <summary>SQLite resolves symbolic links.</summary>
    private static string PathOf(SqliteConnection connection) => raw.sqlite3_db_filename(connection.Handle, "main").utf8_to_string();

    /// <summary>Windows updates the directory entry of an open file late, but does not let other programs delete it.</summary>
    private bool AreAtPaths()
    {
        try
        {
            return OperatingSystem.IsWindows()
                || (HasLength(_path, Pages) && HasLength(_path + "-wal", Frames) && !ChecksumVfs.HasMoved(_writer));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception is not (FileNotFoundException or DirectoryNotFoundException);
        }

        static bool HasLength(string path, KnownPages pages) => new FileInfo(path).Length >= pages.Bytes;
    }

    private bool Scrub(KnownPages pages, ref int next, int bytes)
    {
        for (int end = Math.Min(pages.Count, next + (bytes / PageChecksum.PageBytes)); next < end; next++)
        {
            if (IsIntact(pages, next) is not { } isIntact)
            {
                return false;
            }

            Require(isIntact);
        }

        next = next < pages.Count ? next : 0;
        return true;
    }

    private bool? IsIntact(KnownPages pages, int index)
    {
        long position = pages.PositionOf(index);
        return !pages.IsDefined(index) || position == PageChecksum.LockPagePosition
            ? true
            : ChecksumVfs.Verify(_writer, isWal: pages == Frames, position, mayBeBlank: _hadFreePages && pages.IsUnread(index));
    }

    private void Require(bool isIntact)
    {
        if (!isIntact || _isCorrupt)
        {
            _isCorrupt = true;
            throw new SqliteException(
                "the file or its write-ahead log is missing, or differs from what the node wrote", raw.SQLITE_CORRUPT);
        }
    }
}
