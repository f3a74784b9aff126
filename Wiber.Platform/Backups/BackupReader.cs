using System.Text.Json;
using Wiber.Protocol.Messages;

namespace Wiber.Platform.Backups;

/// <summary>
/// Reads a backup sequentially, one frame at a time. It verifies every checksum, that no frame is missing, duplicated or out of
/// order, and that the file ends correctly. It does not parse log entries.
/// </summary>
/// <param name="source">The stream, positioned at the start of the backup. The caller keeps ownership.</param>
/// <param name="name">The name to use in error messages.</param>
internal sealed class BackupReader(Stream source, string name)
{
    private readonly byte[] _header = new byte[BackupFrameHeader.Bytes];
    private byte[] _body = [];
    private long _position;
    private uint _chain;
    private ulong _frameCount;
    private long _stateBytes;
    private ulong? _lastLogPosition;
    private BackupManifest? _manifest;
    private bool _hasEnded;

    /// <summary>Gets the manifest, which is available after <see cref="ReadManifestAsync"/> completes.</summary>
    /// <exception cref="InvalidOperationException">The manifest has not been read yet.</exception>
    public BackupManifest Manifest => _manifest ?? throw new InvalidOperationException(
        "the manifest has not been read; call ReadManifestAsync first");

    /// <summary>Gets the number of bytes read so far.</summary>
    public long BytesRead => _position;

    /// <summary>Reads the first frame, which contains the manifest.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="BackupException">The data is not a backup, has an unsupported format, or is corrupt.</exception>
    /// <exception cref="IOException">The source cannot be read.</exception>
    public async Task<BackupManifest> ReadManifestAsync(CancellationToken cancellationToken = default)
    {
        BackupFrame frame = await NextAsync(cancellationToken).ConfigureAwait(false);
        if (frame.Kind != BackupFrameKind.Manifest)
        {
            throw Damage(0, $"the first frame is of kind {frame.Kind} instead of the manifest");
        }

        _manifest = ReadManifest(frame);
        return _manifest;
    }

    /// <summary>Reads the next state or log frame.</summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <returns>The frame, or null at the end of a complete backup.</returns>
    /// <exception cref="BackupException">The backup is corrupt or truncated.</exception>
    /// <exception cref="IOException">The source cannot be read.</exception>
    public async Task<BackupFrame?> ReadAsync(CancellationToken cancellationToken = default)
    {
        BackupManifest manifest = Manifest;
        if (_hasEnded)
        {
            return null;
        }

        long start = _position;
        ulong frameCount = _frameCount;
        BackupFrame frame = await NextAsync(cancellationToken).ConfigureAwait(false);
        string? problem = frame.Kind switch
        {
            BackupFrameKind.State => TakeState(frame, manifest),
            BackupFrameKind.Log => TakeLog(frame, manifest),
            BackupFrameKind.End => FindMissing(frame, manifest, frameCount),
            _ => "there is a second manifest",
        };
        if (problem is not null)
        {
            throw Damage(start, problem);
        }

        if (frame.Kind != BackupFrameKind.End)
        {
            return frame;
        }

        if (await source.ReadAsync(_header.AsMemory(0, 1), cancellationToken).ConfigureAwait(false) > 0)
        {
            throw Damage(_position, "unexpected data after the end of the backup");
        }

        _hasEnded = true;
        return null;
    }

    private async Task<BackupFrame> NextAsync(CancellationToken cancellationToken)
    {
        long start = _position;
        await FillAsync(_header, start, cancellationToken).ConfigureAwait(false);
        if (BackupFrameHeader.Read(_header, out BackupFrameHeader header, out uint checksum) is { } problem)
        {
            throw _frameCount == 0 ? new BackupException($"{name}: {problem}") : Damage(start, problem);
        }

        if (header.Chain != _chain)
        {
            throw Damage(start, "a frame is missing, duplicated or out of order");
        }

        if (_body.Length < header.BodyBytes)
        {
            _body = GC.AllocateUninitializedArray<byte>(header.BodyBytes);
        }

        Memory<byte> body = _body.AsMemory(0, header.BodyBytes);
        await FillAsync(body, start, cancellationToken).ConfigureAwait(false);
        if (Crc32C.Compute(body.Span) != header.BodyChecksum)
        {
            throw Damage(start, $"checksum mismatch in {Describe(header)} ({header.BodyBytes} bytes)");
        }

        _chain = checksum;
        _frameCount++;
        return new BackupFrame(header.Kind, header.Position, body, start + BackupFrameHeader.Bytes);
    }

    private static string Describe(BackupFrameHeader header) => header.Kind switch
    {
        BackupFrameKind.State => $"the state store chunk at offset {header.Position}",
        BackupFrameKind.Log => $"the log entries from index {header.Position}",
        BackupFrameKind.Manifest => "the manifest",
        _ => "the end frame",
    };

    private async Task FillAsync(Memory<byte> buffer, long frameStart, CancellationToken cancellationToken)
    {
        int read = await source.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken)
            .ConfigureAwait(false);
        _position += read;
        if (read < buffer.Length)
        {
            throw frameStart == 0 && _position < BackupFrameHeader.Bytes
                ? new BackupException($"{name}: not a Wiber backup: the file has only {_position} bytes")
                : Damage(_position, "the file is truncated");
        }
    }

    private BackupManifest ReadManifest(BackupFrame frame)
    {
        BackupManifest? manifest;
        try
        {
            manifest = JsonSerializer.Deserialize(frame.Body.Span, BackupJsonContext.Default.BackupManifest);
        }
        catch (JsonException error)
        {
            throw new BackupException($"{name}: the backup is corrupt: cannot parse its manifest: {error.Message}", error);
        }

        return manifest is { IsPlausible: true } ? manifest : throw Damage(0, "the manifest has inconsistent values");
    }

    private string? TakeState(BackupFrame frame, BackupManifest manifest)
    {
        bool fits = _lastLogPosition is null
            && frame.Position == (ulong)_stateBytes
            && frame.Body.Length <= manifest.StateBytes - _stateBytes;
        _stateBytes += frame.Body.Length;
        return fits ? null : "a state store chunk is out of order or exceeds the size in the manifest";
    }

    private string? TakeLog(BackupFrame frame, BackupManifest manifest)
    {
        bool fits = _lastLogPosition is { } last ? frame.Position > last : frame.Position == manifest.PreviousIndex + 1;
        _lastLogPosition = frame.Position;
        return fits && frame.Position <= manifest.LastIndex && _stateBytes == manifest.StateBytes
            ? null
            : "the log entries are out of order or do not match the manifest";
    }

    private string? FindMissing(BackupFrame end, BackupManifest manifest, ulong frameCount)
    {
        bool hasLog = _lastLogPosition is not null || manifest.LastIndex == manifest.PreviousIndex;
        return end.Position == frameCount && end.Body.IsEmpty && hasLog && _stateBytes == manifest.StateBytes
            ? null
            : "the end frame comes before all data listed in the manifest";
    }

    private BackupException Damage(long position, string what) => new(
        $"{name}: the backup is corrupt at byte {position}: {what}"
        + (_manifest is null ? "" : "; use another backup, or recover the rest with `wiber backup NEW --salvage --from FILE`"));
}
