using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Wiber.Node.Storage.Space;
using Wiber.Platform.Files;
using Wiber.Platform.Security;
using Wiber.Protocol.Files;

namespace Wiber.Node.Storage;

/// <summary>
/// A folder of the real file system. Whoever opens it has seen to it that no other process does (the daemon holds the node's
/// lock): two that write
/// one log would destroy it.
/// </summary>
internal sealed class PhysicalDisk : IDisk
{
    /// <summary>Messages are not for every user of the machine. What the group may do is for the umask to say.</summary>
    private const UnixFileMode FolderRights = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;

    /// <summary>Makes the folder, durably and closed to others, if it is not there.</summary>
    /// <exception cref="StorageException">It cannot be made.</exception>
    public PhysicalDisk(string root)
    {
        Root = Path.GetFullPath(root);
        bool isNew = !Directory.Exists(Root);
        PhysicalErrors.Translate(Root, () => MakeDurable(Root));
        if (isNew && OperatingSystem.IsWindows())
        {
            WindowsAcl.RemoveAllUsers(Root);
        }
    }

    public string Root { get; }

    public DeletedFiles Deleted { get; } = new();

    public IReadOnlyList<string> List(string folder) =>
        PhysicalErrors.Translate(
            FullName(folder), () => Directory.GetFiles(FullName(folder)).Select(file => Path.GetFileName(file)).ToList());

    public bool Exists(string path) => File.Exists(FullName(path));

    public void CreateFolder(string path) => PhysicalErrors.Translate(FullName(path), () => Make(FullName(path)));

    public IDiskFile Create(string path, long bytes) => PhysicalDiskFile.Create(FullName(path), bytes);

    public IDiskFile Open(string path) => PhysicalDiskFile.Open(FullName(path));

    public void Rename(string from, string to)
    {
        try
        {
            Unlink(FullName(to), target => SharedFile.Move(FullName(from), target, overwrite: true));
        }
        catch (FileAccessException e) when (!Exists(from))
        {
            // A network file system can report an error for a rename that took effect.
            throw new StorageException(e.Message, e);
        }
    }

    public void Delete(string path) => Unlink(FullName(path), SharedFile.Delete);

    public void DeleteWithoutWaiting(string path) => Unlink(FullName(path), File.Delete);

    public void SyncFolder(string folder) => Sync(FullName(folder));

    /// <summary>A new folder is durable only when the one that holds its name is synced, and so on upwards.</summary>
    private static void MakeDurable(string folder)
    {
        if (Directory.Exists(folder))
        {
            return;
        }

        string? parent = Path.GetDirectoryName(folder);
        if (parent is not null)
        {
            MakeDurable(parent);
        }

        Make(folder);
        if (parent is not null)
        {
            Sync(parent);
        }
    }

    private static void Make(string folder)
    {
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(folder);
        }
        else
        {
            Directory.CreateDirectory(folder, FolderRights);
        }
    }

    private static void Sync(string folder)
    {
        try
        {
            DurableFile.SyncFolder(folder);
        }
        catch (IOException e)
        {
            throw Directory.Exists(folder) ? new StorageException(e.Message, e) : PhysicalErrors.Missing(folder, e);
        }
    }

    private void Unlink(string file, Action<string> unlink) => PhysicalErrors.Translate(file, () => Deleted.Unlink(file, unlink));

    private string FullName(string path) => path.Length == 0 ? Root : Path.Combine(Root, path);
}

/// <summary>A file of the real file system.</summary>
internal sealed class PhysicalDiskFile : IDiskFile
{
    /// <summary>
    /// COR_E_IO without a system error: what the framework throws when the space asked for on creation is not there.
    /// </summary>
    private const int NoSystemError = unchecked((int)0x80131620);

    private const int ZerosBytes = 64 * 1024;

    private static readonly byte[] Zeros = new byte[ZerosBytes];

    private readonly string _path;
    private readonly SafeFileHandle _handle;

    /// <summary>Whether the file has the space for all of its length; null if that was not asked yet.</summary>
    private bool? _isReserved;

    private PhysicalDiskFile(string path, SafeFileHandle handle, bool? isReserved)
    {
        _path = path;
        _handle = handle;
        _isReserved = isReserved;
    }

    public long Length
    {
        get
        {
            try
            {
                return RandomAccess.GetLength(_handle);
            }
            catch (IOException e)
            {
                throw PhysicalErrors.Of(_path, e);
            }
        }
    }

    /// <summary>Whether the system is asked itself, and not through the framework.</summary>
    [SupportedOSPlatformGuard("linux")]
    private static bool CanAllocate => OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    public static PhysicalDiskFile Create(string path, long bytes)
    {
        SafeFileHandle? handle = null;
        try
        {
            handle = File.OpenHandle(
                path,
                FileMode.Create,
                FileAccess.ReadWrite,
                FileShare.ReadWrite | FileShare.Delete,
                FileOptions.None,
                preallocationSize: CanAllocate ? 0 : bytes);
            bool isReserved = !CanAllocate || TryAllocate(path, handle, bytes);

            // Space alone leaves the length at 0 on most systems, and then every later sync would have to write a new length too.
            RandomAccess.SetLength(handle, bytes);
            return new PhysicalDiskFile(path, handle, isReserved);
        }
        catch (DiskFullException)
        {
            handle?.Dispose();
            File.Delete(path);
            throw;
        }
        catch (IOException e) when (handle is null && e.HResult == NoSystemError)
        {
            throw new DiskFullException($"{path}: no space left on the disk for {bytes} bytes; free some disk space", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            handle?.Dispose();
            throw PhysicalErrors.OfAccess(path, e);
        }
    }

    public static PhysicalDiskFile Open(string path) => PhysicalErrors.Translate(
        path,
        () => new PhysicalDiskFile(
            path,
            File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete),
            isReserved: null));

    public void Reserve(long position, long bytes)
    {
        _isReserved ??= !CanAllocate || NativeMethods.Allocate(_handle, position, Length - position) == 0;
        for (long done = 0; !_isReserved.Value && done < bytes; done += ZerosBytes)
        {
            Write([Zeros.AsMemory(0, (int)Math.Min(ZerosBytes, bytes - done))], position + done);
        }
    }

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> buffers, long position)
    {
        try
        {
            RandomAccess.Write(_handle, buffers, position);
        }
        catch (IOException e)
        {
            throw PhysicalErrors.Of(_path, e);
        }
    }

    public int Read(Span<byte> buffer, long position)
    {
        try
        {
            int total = 0;
            while (total < buffer.Length)
            {
                int read = RandomAccess.Read(_handle, buffer[total..], position + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }

            return total;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw PhysicalErrors.IsAccessError(e)
                ? PhysicalErrors.OfAccess(_path, e)
                : StorageException.Unreadable($"{_path}: cannot read byte {position}: {e.Message}", e);
        }
    }

    public long FindUsedEnd() => CanAllocate
        ? NativeMethods.FindUsedEnd(_handle, Length)
        : Length;

    public void Forget(long position, long bytes)
    {
        if (CanAllocate)
        {
            NativeMethods.Forget(_handle, position, bytes);
        }
    }

    public void Shrink(long bytes)
    {
        try
        {
            RandomAccess.SetLength(_handle, bytes);
        }
        catch (IOException e)
        {
            throw PhysicalErrors.Of(_path, e);
        }
    }

    public void Sync()
    {
        if (OperatingSystem.IsLinux())
        {
            int error = NativeMethods.SyncData(_handle);
            if (error != 0)
            {
                string message = $"{_path}: cannot sync: {Marshal.GetPInvokeErrorMessage(error)}";
                throw DiskErrors.IsFull(error) ? new DiskFullException(message) : new StorageException(message);
            }

            return;
        }

        try
        {
            DurableFile.Sync(_handle);
        }
        catch (IOException e)
        {
            throw PhysicalErrors.Of(_path, e);
        }
    }

    public void Dispose() => _handle.Dispose();

    /// <summary>False if this file system reserves no space.</summary>
    /// <exception cref="DiskFullException">It does, and there is none.</exception>
    [SupportedOSPlatform("linux")]
    private static bool TryAllocate(string path, SafeFileHandle handle, long bytes)
    {
        int error = NativeMethods.Allocate(handle, 0, bytes);
        return error == NativeMethods.FileTooLarge || DiskErrors.IsFull(error)
            ? throw new DiskFullException($"{path}: no space left on the disk for {bytes} bytes; free some disk space")
            : error == 0;
    }
}

/// <summary>Turns what the framework throws into the exceptions of <see cref="IDisk"/>.</summary>
internal static class PhysicalErrors
{
    /// <summary>
    /// On Windows: too many open files, a sharing or lock violation, and a mapped file. Elsewhere: EWOULDBLOCK, EBUSY, EISDIR, ENFILE
    /// and EMFILE.
    /// </summary>
    private static readonly uint[] AccessErrors = OperatingSystem.IsWindows()
        ? [0x80070004, 0x80070020, 0x80070021, 0x800704C8]
        : [OperatingSystem.IsLinux() ? 11u : 35u, 16, 21, 23, 24];

    /// <summary>Whether an operation was denied and had no effect. After any other error, the device may be failing.</summary>
    public static bool IsAccessError(Exception e) =>
        e is UnauthorizedAccessException || (e is IOException && AccessErrors.Contains(unchecked((uint)e.HResult)));

    public static void Translate(string path, Action action) => Translate(
        path,
        () =>
        {
            action();
            return true;
        });

    public static T Translate<T>(string path, Func<T> action)
    {
        try
        {
            return action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw OfAccess(path, e);
        }
    }

    /// <summary>Translates the failure of an operation on a file name, as opposed to a read, write or sync.</summary>
    public static StorageException OfAccess(string path, Exception e) =>
        IsAccessError(e) ? new FileAccessException($"{path}: {e.Message}", e)
        : e is FileNotFoundException or DirectoryNotFoundException ? Missing(path, e)
        : Of(path, e);

    public static StorageException Missing(string path, Exception e) => StorageException.Corrupt($"{path} is missing: {e.Message}", e);

    public static StorageException Of(string path, Exception e) =>
        DiskErrors.IsFull(e.HResult)
            ? new DiskFullException($"{path}: no space left on the disk", e)
            : new StorageException($"{path}: {e.Message}", e);
}
