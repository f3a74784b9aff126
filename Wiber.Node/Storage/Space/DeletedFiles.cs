using System.Collections.Concurrent;
using Microsoft.Win32.SafeHandles;

namespace Wiber.Node.Storage.Space;

/// <summary>
/// Keeps large files open after their deletion, and truncates them in steps. Linux frees a file's blocks at its last close. With the
/// mount option <c>discard</c>, that blocks every sync on the disk for about a millisecond per MiB, whichever thread closes the file.
/// </summary>
/// <remarks>The name is gone immediately, so recovery sees an ordinary deletion. One thread calls <see cref="Release"/>.</remarks>
internal sealed class DeletedFiles
{
    public const long StepBytesMin = 1024 * 1024;
    private const int FilesMax = 64;

    /// <summary>Steps grow with the backlog, so that they keep up with a steady load.</summary>
    private const int BacklogDivisor = 400;

    private readonly ConcurrentQueue<DeletedFile> _files = new();
    private long _bytes;

    /// <summary>Returns how much space deleted files may occupy now. Beyond that, a deletion frees its space immediately.</summary>
    public Func<long> BytesMax { private get; set; } = () => 0;

    /// <summary>The space that is not freed yet.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Runs an operation that deletes or replaces a file. Thread-safe.</summary>
    public void Unlink(string path, Action<string> unlink)
    {
        DeletedFile? file = TryOpen(path);
        try
        {
            unlink(path);

            // Truncation would destroy the content of a hard link, or the target of a symbolic link.
            if (OperatingSystem.IsLinux() && file is not null && NativeMethods.IsUnlinked(file.Handle))
            {
                Interlocked.Add(ref _bytes, file.Bytes);
                _files.Enqueue(file);
                file = null;
            }
        }
        finally
        {
            file?.Handle.Dispose();
        }
    }

    /// <summary>Frees one step, and everything that exceeds <see cref="BytesMax"/>.</summary>
    public void Release()
    {
        long backlog = Bytes;
        long target = backlog == 0 ? 0 : Math.Min(BytesMax(), backlog - Math.Max(StepBytesMin, backlog / BacklogDivisor));
        for (long due = backlog - target; due > 0 && _files.TryPeek(out DeletedFile? file);)
        {
            long freed = file.Bytes > due && TryTruncate(file.Handle, file.Bytes - due) ? due : file.Bytes;
            file.Bytes -= freed;
            due -= freed;
            Interlocked.Add(ref _bytes, -freed);
            if (file.Bytes == 0 && _files.TryDequeue(out _))
            {
                file.Handle.Dispose();
            }
        }
    }

    /// <summary>Frees all space, and makes later deletions immediate.</summary>
    public void Stop()
    {
        BytesMax = () => 0;
        Release();
    }

    /// <summary>Fails if the file still has a reader, such as a backup program, which must see all of it.</summary>
    private static bool TryTruncate(SafeFileHandle handle, long bytes)
    {
        if (!OperatingSystem.IsLinux() || !NativeMethods.IsOnlyHandle(handle))
        {
            return false;
        }

        try
        {
            RandomAccess.SetLength(handle, bytes);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private DeletedFile? TryOpen(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && _files.Count < FilesMax
                && new FileInfo(path) is { Exists: true, Length: > StepBytesMin and var bytes } && Bytes + bytes <= BytesMax()
                    ? new DeletedFile(File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite)) { Bytes = bytes }
                    : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The deletion reports its own errors.
            return null;
        }
    }

    private sealed class DeletedFile(SafeFileHandle handle)
    {
        public SafeFileHandle Handle => handle;

        public long Bytes { get; set; }
    }
}
