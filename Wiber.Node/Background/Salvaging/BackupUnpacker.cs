using System.Buffers.Binary;
using Wiber.Node.Background.Backups;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Platform.Backups;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Salvaging;

/// <summary>
/// Writes the state frames of a corrupt backup to a folder. It keeps corrupt frames, whose other blocks are still usable.
/// </summary>
internal sealed class BackupUnpacker(IDiskFile backup, IDisk target, CancellationToken cancellationToken)
{
    private const int BodyChecksumOffset = 28;

    private readonly FileWindow _window = new(backup);
    private long _position;

    /// <summary>Unpacks the frames from a position on, and returns the position of the log frames.</summary>
    public long Run(BackupManifest manifest, long position)
    {
        _position = position;
        if (!Unpack(StorageLayout.Broker, manifest.StateBytes - manifest.ArchiveBytes))
        {
            // The state stores of earlier releases have no page checksums that would reveal the corruption.
            target.Delete(StorageLayout.Broker);
        }

        if (manifest.ArchiveBytes > 0)
        {
            target.CreateFolder(StorageLayout.ArchiveFolder);
            Unpack(ArchiveManifest.Path, ArchiveManifest.MeasureBytes(manifest.ArchiveFileCount));
            foreach (ListedFile file in ListFiles())
            {
                Unpack(file.Path, file.Bytes);
            }
        }

        return _position;
    }

    private IReadOnlyList<ListedFile> ListFiles()
    {
        try
        {
            return ArchiveManifest.Read(target).Files;
        }
        catch (StorageException exception)
        {
            throw new BackupException(
                "cannot salvage: the backup's list of archive files is unreadable; use another backup", exception);
        }
    }

    /// <summary>Returns whether the content is intact.</summary>
    private bool Unpack(string path, long bytes)
    {
        using IDiskFile file = target.Create(path, 0);
        byte[] head = new byte[BackupFrameHeader.Bytes];
        bool isIntact = true;
        for (long written = 0; written < bytes;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (backup.Read(head, _position) < head.Length)
            {
                return false;
            }

            // Every file starts a new frame, and only its last frame is short.
            bool hasHeader = BackupFrameHeader.Read(head, out BackupFrameHeader header, out _) is null;
            int length = (int)Math.Min(hasHeader ? header.BodyBytes : BackupWriter.PieceBytes, bytes - written);
            Memory<byte> body = _window.At(_position + head.Length, length);
            body = body[..Math.Min(length, body.Length)];
            isIntact &= Crc32C.Compute(body.Span) == BinaryPrimitives.ReadUInt32LittleEndian(head.AsSpan(BodyChecksumOffset));
            file.Write([body], written);
            written += length;
            _position += head.Length + length;
        }

        return isIntact;
    }
}
