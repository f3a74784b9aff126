using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.InteropServices.Marshalling;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using Wiber.Node.Storage;

namespace Wiber.Node.Broker.StateStore.Checksums;

/// <summary>
/// An SQLite VFS that writes a <see cref="PageChecksum"/> with each page of a database file, and returns SQLITE_CORRUPT for a page
/// that does not match it or the <see cref="KnownPages"/>. It wraps the platform's VFS.
/// The packaged library does not include SQLite's own checksum extension.
/// </summary>
/// <remarks>The structures are those of https://www.sqlite.org/c3ref/vfs.html and io_methods.html, in version 3.</remarks>
internal static unsafe partial class ChecksumVfs
{
    public const string Name = "wiber";

    private const string Library = "e_sqlite3";
    private const int FileControl = 7;
    private const int HasMovedControl = 20;
    private const int JournalControl = 28;
    private const int ReserveBytesControl = 38;
    private const int SubpageReadCapability = 0x8000;
    private const int NormalSync = 2;

    /// <summary>The backoff doubles from 10 ms to this, so a read is retried for about 2.5 s.</summary>
    private const int BackoffMsMax = 1_280;

    // Counted in pointers from the start of sqlite3_io_methods.
    private const int ReadSlot = 2;
    private const int WriteSlot = 3;
    private const int TruncateSlot = 4;
    private const int SyncSlot = 5;
    private const int CapabilitiesSlot = 12;

    private static Vfs* s_default;

    /// <summary>The number of reads that have failed on this thread. SQLite's integrity checks report them as corruption.</summary>
    [field: ThreadStatic]
    public static long FailedReads { get; private set; }

    /// <summary>Call it once. SQLite uses the memory until the process exits.</summary>
    public static void Register()
    {
        // This VFS locks out other processes, and so keeps the index of the write-ahead log in memory instead of an unverified file.
        fixed (byte* exclusive = "unix-excl"u8)
        {
            s_default = FindVfs(OperatingSystem.IsWindows() ? null : exclusive);
        }

        Invariant.Require(s_default->Version == 3);
        var own = (Vfs*)NativeMemory.Alloc((nuint)sizeof(Vfs));
        *own = *s_default;
        own->Name = Utf8StringMarshaller.ConvertToUnmanaged(Name);
        own->FileBytes += sizeof(FileState);
        own->Open = &Open;
        Invariant.Require(RegisterVfs(own, isDefault: 0) == raw.SQLITE_OK);
    }

    /// <summary>Reserves space for checksums in an empty database, and in the copies that VACUUM INTO creates.</summary>
    public static void Reserve(SqliteConnection connection)
    {
        int bytes = PageChecksum.Bytes;
        SqliteException.ThrowExceptionForRC(ControlFile(connection.Handle!, null, ReserveBytesControl, &bytes), connection.Handle);
    }

    public static bool HasWal(string path) => new FileInfo(path + "-wal") is { Exists: true, Length: > 0 };

    public static bool HasChecksums(SqliteConnection connection) => (*FindFile(connection, FileControl))->HasChecksums;

    public static void Attach(SqliteConnection connection, int verifier) => (*FindFile(connection, FileControl))->Verifier = verifier;

    /// <summary>Whether the path no longer names the open file. Always false on Windows, which prevents that.</summary>
    public static bool HasMoved(SqliteConnection connection)
    {
        int hasMoved = 0;
        return ControlFile(connection.Handle!, null, HasMovedControl, &hasMoved) == raw.SQLITE_OK && hasMoved != 0;
    }

    /// <summary>Reads a page with SQLite's own descriptor, because closing another one would drop the process's POSIX locks.</summary>
    /// <returns>Whether the page is intact; null after a read error.</returns>
    public static bool? Verify(SqliteConnection connection, bool isWal, long position, bool mayBeBlank)
    {
        FileState** file = FindFile(connection, isWal ? JournalControl : FileControl);
        byte* buffer = stackalloc byte[PageChecksum.PageBytes];
        var page = new ReadOnlySpan<byte>(buffer, PageChecksum.PageBytes);
        int result = Transfer(ReadSlot, file, buffer, page.Length, position);
        return result == raw.SQLITE_OK
            ? (mayBeBlank && !page.ContainsAnyExcept((byte)0)) || IsIntact(*file, page, position, isShort: false)
            : IsReadError(result) ? null : false;
    }

    private static FileState** FindFile(SqliteConnection connection, int control)
    {
        FileState** file = null;
        SqliteException.ThrowExceptionForRC(ControlFile(connection.Handle!, null, control, &file), connection.Handle);
        return file;
    }

    [UnmanagedCallersOnly]
    private static int Open(Vfs* _, byte* name, FileState** file, int flags, int* actualFlags)
    {
        int result = s_default->Open(s_default, name, file, flags, actualFlags);
        if (result == raw.SQLITE_OK && (flags & (raw.SQLITE_OPEN_MAIN_DB | raw.SQLITE_OPEN_WAL)) != 0)
        {
            var state = (FileState*)((byte*)file + s_default->FileBytes);
            state->DefaultMethods = (void**)*file;
            state->Methods = (*file)->Methods;
            state->Methods[ReadSlot] = (nint)(delegate* unmanaged<FileState**, byte*, int, long, int>)&Read;
            state->Methods[WriteSlot] = (nint)(delegate* unmanaged<FileState**, byte*, int, long, int>)&Write;
            state->Methods[TruncateSlot] = (nint)(delegate* unmanaged<FileState**, long, int>)&Truncate;
            state->Methods[CapabilitiesSlot] = (nint)(delegate* unmanaged<FileState**, int>)&GetCapabilities;
            state->IsWal = (flags & raw.SQLITE_OPEN_WAL) != 0;
            state->Database = state->IsWal ? *FindDatabase(name) : state;
            state->Verifier = 0;
            state->StepBytes = 0;

            // A new database gets its header last.
            state->HasChecksums = !state->IsWal;
            *file = state;
        }

        return result;
    }

    /// <summary>SQLite reads the file header when it opens a database, and afterwards only whole pages or parts of that header.</summary>
    [UnmanagedCallersOnly]
    private static int Read(FileState** file, byte* buffer, int count, long position)
    {
        int result = Transfer(ReadSlot, file, buffer, count, position);
        for (int backoffMs = 10; IsReadError(result); backoffMs *= 2)
        {
            if (backoffMs > BackoffMsMax)
            {
                // SQLite would turn its own code for EIO into SQLITE_CORRUPT.
                FailedReads++;
                return raw.SQLITE_IOERR_READ;
            }

            Thread.Sleep(backoffMs);
            result = Transfer(ReadSlot, file, buffer, count, position);
        }

        var bytes = new ReadOnlySpan<byte>(buffer, count);
        if (result == raw.SQLITE_OK && position == 0 && count == PageChecksum.FileHeaderBytes)
        {
            (*file)->HasChecksums = PageChecksum.IsEnabledIn(bytes);
        }

        if (count > PageChecksum.FileHeaderBytes && !IsIntact(*file, bytes, position, isShort: result != raw.SQLITE_OK))
        {
            StateVerifier.Find((*file)->Database->Verifier)?.ReportCorruption();
            return raw.SQLITE_CORRUPT;
        }

        return result;
    }

    private static bool IsReadError(int result) => result is not (raw.SQLITE_OK or raw.SQLITE_IOERR_SHORT_READ);

    private static bool IsIntact(FileState* file, ReadOnlySpan<byte> page, long position, bool isShort)
    {
        KnownPages? known = FindKnown(file);
        int? index = page.Length == PageChecksum.PageBytes ? known?.IndexOf(position) : null;
        if (isShort)
        {
            // SQLite can read a new page that is past the end of the file, and expects zeros.
            return (index is null || !known!.IsDefined(index.Value)) && !(file->HasChecksums && page.ContainsAnyExcept((byte)0));
        }

        return (!file->HasChecksums || PageChecksum.Matches(page, position))
            && (index is null || known!.Matches(index.Value, ChecksumOf(file, page, position)));
    }

    [UnmanagedCallersOnly]
    private static int Write(FileState** file, byte* buffer, int count, long position)
    {
        var page = new Span<byte>(buffer, count);
        if ((*file)->HasChecksums)
        {
            // Without reserved space, the checksum would overwrite data.
            if (count != PageChecksum.PageBytes || (position == 0 && !PageChecksum.IsEnabledIn(page)))
            {
                return raw.SQLITE_IOERR_WRITE;
            }

            PageChecksum.Write(page, position);
        }

        int result = Transfer(WriteSlot, file, buffer, count, position);
        if (FindKnown(*file) is { } known && known.IndexOf(position) is { } index)
        {
            known.Record(index, result == raw.SQLITE_OK && count == PageChecksum.PageBytes ? ChecksumOf(*file, page, position) : null);
        }

        return result == raw.SQLITE_OK && !(*file)->IsWal ? SyncInSteps(file, count) : result;
    }

    /// <summary>SQLite would sync a whole copy or checkpoint at its end. See <see cref="IDiskFile.SyncStepBytes"/>.</summary>
    private static int SyncInSteps(FileState** file, int writtenBytes)
    {
        (*file)->StepBytes += writtenBytes;
        if ((*file)->StepBytes < IDiskFile.SyncStepBytes)
        {
            return raw.SQLITE_OK;
        }

        (*file)->StepBytes = 0;
        return ((delegate* unmanaged<FileState**, int, int>)(*file)->DefaultMethods[SyncSlot])(file, NormalSync);
    }

    [UnmanagedCallersOnly]
    private static int Truncate(FileState** file, long bytes)
    {
        FindKnown(*file)?.Truncate(bytes);
        return ((delegate* unmanaged<FileState**, long, int>)(*file)->DefaultMethods[TruncateSlot])(file, bytes);
    }

    private static KnownPages? FindKnown(FileState* file)
    {
        StateVerifier? verifier = StateVerifier.Find(file->Database->Verifier);
        return file->IsWal ? verifier?.Frames : verifier?.Pages;
    }

    private static uint ChecksumOf(FileState* file, ReadOnlySpan<byte> page, long position) =>
        file->HasChecksums ? PageChecksum.Read(page) : PageChecksum.Compute(page, position);

    /// <summary>SQLite would otherwise read large values without the ends of their pages.</summary>
    [UnmanagedCallersOnly]
    private static int GetCapabilities(FileState** file) =>
        ((delegate* unmanaged<FileState**, int>)(*file)->DefaultMethods[CapabilitiesSlot])(file) & ~SubpageReadCapability;

    private static int Transfer(int slot, FileState** file, byte* buffer, int count, long position) =>
        ((delegate* unmanaged<FileState**, byte*, int, long, int>)(*file)->DefaultMethods[slot])(file, buffer, count, position);

    [LibraryImport(Library, EntryPoint = "sqlite3_vfs_find")]
    private static partial Vfs* FindVfs(byte* name);

    [LibraryImport(Library, EntryPoint = "sqlite3_vfs_register")]
    private static partial int RegisterVfs(Vfs* vfs, int isDefault);

    [LibraryImport(Library, EntryPoint = "sqlite3_file_control")]
    private static partial int ControlFile(SafeHandle database, byte* schema, int operation, void* argument);

    [LibraryImport(Library, EntryPoint = "sqlite3_database_file_object")]
    private static partial FileState** FindDatabase(byte* walName);

    [StructLayout(LayoutKind.Sequential)]
    private struct Vfs
    {
        public int Version;
        public int FileBytes;
        public int PathBytesMax;
        public Vfs* Next;
        public byte* Name;
        public void* AppData;
        public delegate* unmanaged<Vfs*, byte*, FileState**, int, int*, int> Open;
        public InlineArray15<nint> OtherMethods;
    }

    /// <summary>
    /// Follows the default VFS's sqlite3_file. That begins with a pointer to its methods, which is redirected to this structure.
    /// </summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct FileState
    {
        public FileMethods Methods;
        public void** DefaultMethods;
        public FileState* Database;
        public int Verifier;
        public int StepBytes;
        public bool IsWal;
        public bool HasChecksums;
    }

    [InlineArray(19)]
    private struct FileMethods
    {
        private nint _slot;
    }
}
