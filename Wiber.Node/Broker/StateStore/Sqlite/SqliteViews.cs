using System.Buffers.Binary;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using Wiber.Node.Broker.StateStore.Checksums;

namespace Wiber.Node.Broker.StateStore.Sqlite;

/// <summary>
/// Snapshots that need no disk space. A view reads the database file in place. It keeps in memory the pages that were in the
/// write-ahead log at its creation, and the pages that later checkpoints overwrite. Call the members on the writing thread; any
/// thread can use a view. The format of the log is in https://www.sqlite.org/fileformat2.html#walformat.
/// </summary>
internal sealed class SqliteViews(SqliteConnection connection, string path) : IDisposable
{
    private const int WalHeaderBytes = 32;
    private const int FrameHeaderBytes = 24;

    private readonly string _path = path;
    private readonly int _pageBytes = (int)connection.ReadPragma("page_size");
    private readonly Lock _gate = new();
    private readonly List<View> _views = [];

    // Stays open with the connection, because closing any descriptor of a file drops the process's POSIX locks on it.
    private SafeFileHandle? _file;

    /// <param name="memoryBytesMax">The view ends when it needs more memory than this.</param>
    /// <param name="verify">Throws if the file is corrupt. A view bypasses the checksums, so its first use calls this.</param>
    /// <exception cref="BrokerStoreFullException">The write-ahead log alone needs more.</exception>
    public ISqliteSnapshot Create(long memoryBytesMax, Action verify)
    {
        _file ??= SqliteFiles.OpenRead(_path);
        var view = new View(this, SqliteStateLoader.LoadApplied(connection), connection.ReadPragma("page_count"), memoryBytesMax, verify);
        using SafeFileHandle wal = SqliteFiles.OpenRead(_path + "-wal");
        if (!FindFrames(wal).All(frame => view.TryKeep(frame.Key, wal, frame.Value)))
        {
            throw Ended();
        }

        Span<byte> header = stackalloc byte[PageChecksum.FileHeaderBytes];
        Fill(_file, header, 0);
        if (PageChecksum.IsEnabledIn(header))
        {
            view.WriteChecksums();
        }

        lock (_gate)
        {
            _views.Add(view);
        }

        return view;
    }

    /// <summary>Saves the pages that a checkpoint would overwrite or truncate. Call it before every checkpoint.</summary>
    public void Preserve()
    {
        lock (_gate)
        {
            if (_views.Count == 0)
            {
                return;
            }

            using SafeFileHandle wal = SqliteFiles.OpenRead(_path + "-wal");
            List<long> pages = [.. FindFrames(wal).Keys];
            for (long page = connection.ReadPragma("page_count"), end = RandomAccess.GetLength(_file!) / _pageBytes; page < end; page++)
            {
                pages.Add(page);
            }

            _views.FindAll(view => !pages.TrueForAll(page => view.TryKeep(page, _file!, page * _pageBytes)))
                .ForEach(view => view.Dispose());
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _views.Clear();
            _file?.Dispose();
        }
    }

    /// <summary>A free page can be past the end of the file.</summary>
    private static void Fill(SafeFileHandle file, Span<byte> buffer, long position)
    {
        try
        {
            for (int read; !buffer.IsEmpty && (read = RandomAccess.Read(file, buffer, position)) > 0; position += read)
            {
                buffer = buffer[read..];
            }
        }
        catch (IOException exception)
        {
            throw SqliteFileCheck.ReadError(exception.Message);
        }

        buffer.Clear();
    }

    private BrokerStoreFullException Ended() =>
        new($"{_path}: the disk has no space for a copy, and the file changed too much to be read in place");

    /// <summary>The position of each page's last committed version in the log. Pages count from 0.</summary>
    private Dictionary<long, long> FindFrames(SafeFileHandle wal)
    {
        long frames = connection.ReadAll("PRAGMA wal_checkpoint(NOOP)", row => row.GetInt64(1))[0];
        Invariant.Require(frames >= 0, "SQLite did not report the length of its write-ahead log");
        Dictionary<long, long> positions = [];
        Span<byte> number = stackalloc byte[sizeof(uint)];
        for (long frame = 0; frame < frames; frame++)
        {
            long position = WalHeaderBytes + (frame * (FrameHeaderBytes + _pageBytes));
            Fill(wal, number, position);
            positions[BinaryPrimitives.ReadUInt32BigEndian(number) - 1] = position + FrameHeaderBytes;
        }

        return positions;
    }

    private sealed class View(SqliteViews owner, RollingHash applied, long pageCount, long memoryBytesMax, Action verify) : ISqliteSnapshot
    {
        private readonly Dictionary<long, byte[]> _pages = [];
        private bool _hasChecksums;
        private bool _isVerified;

        public RollingHash Applied => applied;

        public long Length => pageCount * owner._pageBytes;

        public string? FindProblem(string cluster)
        {
            Verify();
            return null;
        }

        /// <summary>Keeps the first version of a page. Returns false if the view is over its memory limit, or corrupt.</summary>
        public bool TryKeep(long page, SafeFileHandle source, long position)
        {
            if (page < pageCount && !_pages.ContainsKey(page))
            {
                byte[] content = new byte[owner._pageBytes];
                Fill(source, content, position);
                _pages[page] = content;

                // The checkpoint overwrites this page, so a later check of the file would miss it. An unwritten page has only zeros.
                if (_hasChecksums && content.AsSpan().ContainsAnyExcept((byte)0) && !PageChecksum.Matches(content, position))
                {
                    return false;
                }
            }

            return (long)_pages.Count * owner._pageBytes <= memoryBytesMax;
        }

        /// <summary>The pages in the write-ahead log have none yet.</summary>
        public void WriteChecksums()
        {
            _hasChecksums = true;
            foreach ((long page, byte[] content) in _pages)
            {
                PageChecksum.Write(content, page * owner._pageBytes);
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            Verify();
            buffer = buffer[..(int)Math.Clamp(Length - offset, 0, buffer.Length)];
            lock (owner._gate)
            {
                try
                {
                    Fill(owner._views.Contains(this) ? owner._file! : throw owner.Ended(), buffer, offset);
                }
                catch (SqliteException exception)
                {
                    throw new BrokerStoreException($"{owner._path}: {exception.Message}", exception) { IsFileUnavailable = true };
                }

                for (int done = 0, count; done < buffer.Length; done += count)
                {
                    (long page, long start) = Math.DivRem(offset + done, owner._pageBytes);
                    count = Math.Min(buffer.Length - done, owner._pageBytes - (int)start);
                    _pages.GetValueOrDefault(page)?.AsSpan((int)start, count).CopyTo(buffer[done..]);
                }
            }

            return buffer.Length;
        }

        public void Dispose()
        {
            lock (owner._gate)
            {
                owner._views.Remove(this);
                _pages.Clear();
            }
        }

        /// <summary>Not at creation: on a full disk, most views are discarded unread because no checkpoint fits.</summary>
        private void Verify()
        {
            if (!_isVerified)
            {
                verify();
                _isVerified = true;
            }
        }
    }
}

/// <summary>A snapshot whose content is an SQLite database.</summary>
internal interface ISqliteSnapshot : IBrokerSnapshot
{
    /// <summary>The reason why <see cref="SqliteAdoption"/> would reject the content, or null.</summary>
    public string? FindProblem(string cluster);
}
