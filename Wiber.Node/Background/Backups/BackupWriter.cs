using System.Runtime.InteropServices;
using System.Text.Json;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Backups;

/// <summary>Writes a backup, a frame at a time: manifest, state store, archive, log, end. Holds one frame in memory.</summary>
/// <param name="write">Writes bytes behind those before.</param>
internal sealed class BackupWriter(Func<ReadOnlyMemory<byte>, CancellationToken, Task> write)
{
    /// <summary>The size of a full state frame. A salvage relies on it where a frame header is corrupt.</summary>
    public const int PieceBytes = 1024 * 1024;

    private readonly byte[] _header = new byte[BackupFrameHeader.Bytes];
    private byte[] _buffer = [];
    private uint _chain;
    private ulong _frameCount;
    private ulong _stateBytes;

    public static Task<BackupSummary> WriteFileAsync(BackupContent content, BackupFile target, CancellationToken cancellationToken) =>
        target.WriteAsync(
            (file, token) => new BackupWriter((bytes, each) => file.WriteAsync(bytes, each).AsTask()).WriteAsync(content, token),
            cancellationToken);

    /// <exception cref="BackupException">Entries were removed or replaced meanwhile.</exception>
    /// <exception cref="Node.Storage.StorageException">The log is damaged.</exception>
    /// <exception cref="BrokerStoreException">The copy of the lookups cannot be read.</exception>
    public async Task WriteAsync(BackupContent content, CancellationToken cancellationToken)
    {
        byte[] manifest = JsonSerializer.SerializeToUtf8Bytes(content.Manifest, BackupJsonContext.Default.BackupManifest);
        await WriteFrameAsync(BackupFrameKind.Manifest, 0, manifest, cancellationToken);
        try
        {
            await WriteStateAsync(content.State.Length, content.State.Read, cancellationToken);
        }
        catch (BrokerStoreFullException exception)
        {
            throw new BackupException($"{exception.Message}; back up another node, or retry under less load", exception);
        }

        if (content.Manifest.ArchiveBytes > 0)
        {
            await WriteArchiveAsync(content.Archive, cancellationToken);
        }

        await WriteLogAsync(content, cancellationToken);
        await WriteFrameAsync(BackupFrameKind.End, _frameCount, ReadOnlyMemory<byte>.Empty, cancellationToken);
    }

    private async Task WriteArchiveAsync(ArchiveView archive, CancellationToken cancellationToken)
    {
        await WriteStateAsync(archive.ToManifest().Encode(), cancellationToken);
        try
        {
            foreach (ArchiveFile file in archive.Files)
            {
                for (int slot = 0; slot < file.Blocks.Length; slot++)
                {
                    file.Verify(slot);
                }

                await WriteStateAsync(file.Listed.Bytes, (position, buffer) => file.Read(buffer, position), cancellationToken);
            }
        }
        catch (ArchiveCorruptException exception)
        {
            throw new BackupException($"{exception.Message}; {BackupContent.CorruptionRemedy}", exception);
        }
        catch (ObjectDisposedException exception)
        {
            throw BackupContent.FileDeleted(exception);
        }
    }

    private async Task WriteStateAsync(long length, Func<long, Span<byte>, int> read, CancellationToken cancellationToken)
    {
        byte[] piece = Allocate(PieceBytes);
        for (long offset = 0; offset < length;)
        {
            int count = read(offset, piece.AsSpan(0, (int)Math.Min(PieceBytes, length - offset)));
            Invariant.Require(count > 0);
            await WriteStateAsync(piece.AsMemory(0, count), cancellationToken);
            offset += count;
        }
    }

    private async Task WriteStateAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        await WriteFrameAsync(BackupFrameKind.State, _stateBytes, bytes, cancellationToken);
        _stateBytes += (ulong)bytes.Length;
    }

    private async Task WriteLogAsync(BackupContent content, CancellationToken cancellationToken)
    {
        var chain = new BackupChain(content.Manifest);
        while (!chain.IsComplete)
        {
            LogIndex next = chain.Last.Index.Next;
            IReadOnlyList<LogEntry> entries = next > content.Last ? [] : content.Log.Read(next, content.Last, PieceBytes, Allocate);
            if (entries.Count == 0 || !entries.All(chain.TryAdd))
            {
                throw next <= content.Log.PreviousIndex
                    ? new BackupException(
                        $"a snapshot or retention removed entry {next} before the backup could copy it; start the backup again")
                    : BackupContent.LogReplaced();
            }

            await WriteFrameAsync(BackupFrameKind.Log, next.Value, Span(entries), cancellationToken);
        }
    }

    /// <summary>The bytes in which entries lie that were read together, one behind the other.</summary>
    private static ReadOnlyMemory<byte> Span(IReadOnlyList<LogEntry> entries)
    {
        bool isArray = MemoryMarshal.TryGetArray<byte>(entries[0].Record, out ArraySegment<byte> first);
        Invariant.Require(isArray);
        return first.Array.AsMemory(first.Offset, entries.Sum(entry => entry.Record.Length));
    }

    private async Task WriteFrameAsync(
        BackupFrameKind kind, ulong position, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        var header = new BackupFrameHeader(kind, position, body.Length, Crc32C.Compute(body.Span), _chain);
        _chain = header.Write(_header);
        _frameCount++;
        await write(_header, cancellationToken);
        if (!body.IsEmpty)
        {
            await write(body, cancellationToken);
        }
    }

    private byte[] Allocate(int bytes)
    {
        if (_buffer.Length < bytes)
        {
            _buffer = GC.AllocateUninitializedArray<byte>(bytes);
        }

        return _buffer;
    }
}
