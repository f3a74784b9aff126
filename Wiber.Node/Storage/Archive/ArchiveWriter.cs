using System.Buffers;
using Wiber.Node.Storage.Space;

namespace Wiber.Node.Storage.Archive;

/// <summary>Writes one <see cref="ArchiveFile"/>. Disposing the writer deletes the file unless it was published.</summary>
/// <param name="disk">The node's folder.</param>
/// <param name="listed">The file's id and range.</param>
/// <param name="space">Grants the space.</param>
/// <param name="purpose">The purpose of the file.</param>
/// <param name="pace">Called after each block that is written or verified. It may sleep, or throw to cancel.</param>
/// <param name="discard">Deletes the file if it was not published.</param>
internal sealed class ArchiveWriter(
    IDisk disk, ListedFile listed, SpaceLedger space, SpacePurpose purpose, Action pace, Action<ListedFile> discard) : IDisposable
{
    /// <summary>Small, because the buffer can grow to twice this size and survives garbage collections in a paced merge.</summary>
    private const int WriteBytes = 128 * 1024;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly List<ArchiveBlock> _blocks = [];

    // Fixed at the start, because a later measurement cannot distinguish this file from the writes of producers.
    private readonly long _bytesMax = space.Available(purpose);
    private IDiskFile? _output;
    private ArchiveFile? _completed;
    private long _syncedBytes;
    private bool _isPublished;

    /// <summary>The file's id and range, and the bytes written so far.</summary>
    public ListedFile Listed { get; private set; } = listed;

    /// <summary>The disk number for the <see cref="OwnerStamp"/>; 0 for none.</summary>
    public ulong Owner { private get; init; }

    /// <summary>Whether a block is in the file's range and in order.</summary>
    public bool Accepts(in ArchiveBlock block) =>
        block.FirstIndex > Listed.After && block.LastIndex <= Listed.Through && (_blocks.Count == 0 || block.Follows(_blocks[^1]));

    /// <exception cref="DiskFullException">The disk is full.</exception>
    public void Add(ArchiveBlock block, ReadOnlySpan<byte> stored)
    {
        Invariant.Require(Accepts(block), "an archive block is out of order");
        _blocks.Add(block);
        for (int start = 0; start < stored.Length; start += WriteBytes)
        {
            _buffer.Write(stored.Slice(start, Math.Min(WriteBytes, stored.Length - start)));
            if (_buffer.WrittenCount >= WriteBytes)
            {
                Flush();
            }
        }

        pace();
    }

    /// <summary>Makes the file durable and reads it back. Returns null if it would be empty.</summary>
    /// <exception cref="DiskFullException">The disk is full.</exception>
    /// <exception cref="StorageException">The disk failed, or returned other data than was written.</exception>
    public ArchiveFile? Complete()
    {
        if (_blocks.Count == 0)
        {
            return null;
        }

        foreach (ArchiveBlock block in _blocks)
        {
            block.Write(_buffer.GetSpan(ArchiveBlock.Bytes));
            _buffer.Advance(ArchiveBlock.Bytes);
            if (_buffer.WrittenCount >= WriteBytes)
            {
                Flush();
            }
        }

        ArchiveFile.WriteFooter(_buffer.GetSpan(ArchiveFile.FooterBytes), _blocks.Count, Listed.After, Listed.Through);
        _buffer.Advance(ArchiveFile.FooterBytes);
        byte[] stamp = Owner == 0 ? [] : OwnerStamp.Encode(Owner);
        _buffer.Write(stamp);
        Flush();
        Sync();
        Listed = Listed with { Bytes = Listed.Bytes - stamp.Length };
        disk.SyncFolder(StorageLayout.ArchiveFolder);

        // Opened while the file is still open for writing, so that a virus scanner cannot lock it in between.
        _completed = ArchiveFile.Open(disk, Listed);
        _output!.Dispose();
        Verify(_completed);
        return _completed;
    }

    /// <summary>Passes ownership of the file to the store, before a manifest that lists it can become durable.</summary>
    public void Publish(Action saveManifest)
    {
        _isPublished = true;
        try
        {
            saveManifest();
        }
        catch (StorageException exception) when (exception is DiskFullException or FileAccessException)
        {
            // After any other failure the new manifest may be in place, so the next start decides whether the file is needed.
            _isPublished = false;
            throw;
        }
    }

    public void Dispose()
    {
        _output?.Dispose();
        if (!_isPublished && _output is not null)
        {
            _completed?.Dispose();
            discard(Listed);
        }
    }

    private void Flush()
    {
        if (Listed.Bytes + _buffer.WrittenCount > _bytesMax)
        {
            throw new DiskFullException($"not enough disk space to write {disk.Root}/{Listed.Path}: only {_bytesMax} bytes are available");
        }

        using IDisposable reservation = space.Reserve(purpose, _buffer.WrittenCount);
        _output ??= disk.Create(Listed.Path, 0);
        _output.Write([_buffer.WrittenMemory], Listed.Bytes);
        Listed = Listed with { Bytes = Listed.Bytes + _buffer.WrittenCount };
        _buffer.ResetWrittenCount();
        if (Listed.Bytes - _syncedBytes >= IDiskFile.SyncStepBytes)
        {
            Sync();
        }
    }

    /// <summary>Also evicts the pages, so that verification reads the disk and not the page cache.</summary>
    private void Sync()
    {
        _output!.Sync();
        _output.Forget(_syncedBytes, Listed.Bytes - _syncedBytes);
        _syncedBytes = Listed.Bytes;
    }

    private void Verify(ArchiveFile file)
    {
        try
        {
            file.ThrowIfLost();
            for (int slot = 0; slot < file.Blocks.Length; slot++)
            {
                file.Verify(slot);
                pace();
            }
        }
        catch (ArchiveCorruptException exception) when (file.IsUnreadable)
        {
            throw new FileAccessException($"cannot verify a newly written file: {exception.Message}");
        }
        catch (ArchiveCorruptException exception)
        {
            throw new StorageException(
                $"the disk may be faulty: a newly written file was corrupt when read back: {exception.Message}", exception);
        }
    }
}
