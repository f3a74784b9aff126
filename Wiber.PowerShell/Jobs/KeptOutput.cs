using System.Buffers;
using System.IO.Compression;
using System.Text;
using Wiber.Client.Text;
using Wiber.Protocol.Text;

namespace Wiber.PowerShell.Jobs;

/// <summary>
/// The payload that -KeepOutput stores: the text, followed by each <see cref="OutputRecord"/>. Records are compressed only when they
/// would not fit otherwise, which keeps short jobs fast. Of output that is still too large, the
/// start and the end remain. Thread-safe.
/// </summary>
internal sealed class KeptOutput
{
    /// <summary>The limit of all records before compression.</summary>
    public const int ExpandedBytesMax = 32 * 1024 * 1024;

    /// <summary>The space that the first records leave for the last ones, and that all records leave for the text.</summary>
    private const int ReservedBytes = 32 * 1024;

    private const char Separator = '\0';
    private const char Compressed = 'Z';

    private readonly object _gate = new();
    private readonly OutputBuffer _text = new(JobOutput.BytesMax);
    private readonly ArrayBufferWriter<byte> _chunks = new();
    private readonly ArrayBufferWriter<byte> _records = new();
    private readonly Queue<byte[]> _last = new();
    private long _expandedBytes;
    private int _lastBytes;
    private bool _isStartFull;
    private bool _isTruncated;

    /// <summary>Receives the text, for a copy in another process.</summary>
    public Action<string>? OnText { get; init; }

    /// <summary>Receives each record.</summary>
    public Action<string>? OnRecord { get; init; }

    private int FreeBytes => JobOutput.BytesMax - (2 * ReservedBytes) - _chunks.WrittenCount - _records.WrittenCount;

    /// <exception cref="InvalidDataException">A chunk is corrupt, or exceeds <see cref="ExpandedBytesMax"/>.</exception>
    /// <exception cref="FormatException">A chunk is not base64.</exception>
    public static IEnumerable<string> ReadRecords(ReadOnlyMemory<byte> payload)
    {
        int left = ExpandedBytesMax;
        return Split(payload.Span).SelectMany(record => record[0] == Compressed ? Split(Expand(record, ref left)) : [record]);
    }

    public void AddText(string text)
    {
        text = PlainText.Of(text).Replace(Separator, ' ');
        lock (_gate)
        {
            OnText?.Invoke(text);
            _text.Add(text);
        }
    }

    public void AddRecord(string record)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(Separator + record);
        lock (_gate)
        {
            OnRecord?.Invoke(record);
            _isStartFull |= (_expandedBytes += bytes.Length) > ExpandedBytesMax;
            if (!_isStartFull && bytes.Length <= FreeBytes)
            {
                _records.Write(bytes);
            }
            else if (_isStartFull || !TryCompress(bytes))
            {
                _isStartFull = true;
                _last.Enqueue(bytes);
                _lastBytes += bytes.Length;
                while (_lastBytes > FreeBytes + ReservedBytes)
                {
                    _isTruncated = true;
                    _lastBytes -= _last.Dequeue().Length;
                }
            }
        }
    }

    public void CopyTo(IRunningJob job)
    {
        lock (_gate)
        {
            if (_text.Length + _lastBytes > FreeBytes + (2 * ReservedBytes))
            {
                TryCompress([]);
            }

            byte[] records = [.. _chunks.WrittenSpan, .. _records.WrittenSpan, .. _last.SelectMany(record => record)];
            (byte[] text, bool isTextTruncated) = _text.Read(reservedBytes: records.Length);
            string type = _chunks.WrittenCount == 0 ? JobOutput.PowerShellType : JobOutput.CompressedPowerShellType;
            job.SetOutput(OutgoingMessage.Binary((byte[])[.. text, .. records], type), _isTruncated || isTextTruncated);
        }
    }

    private static IEnumerable<string> Split(ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetString(bytes).Split(Separator).Skip(1).Where(record => record.Length > 0);

    private static ReadOnlySpan<byte> Expand(string chunk, ref int left)
    {
        using var source = new DeflateStream(new MemoryStream(Convert.FromBase64String(chunk[1..])), CompressionMode.Decompress);
        var expanded = new ArrayBufferWriter<byte>();
        while (source.Read(expanded.GetSpan()) is > 0 and var count)
        {
            expanded.Advance(count);
            left -= count;
            if (left < 0)
            {
                throw new InvalidDataException($"its objects exceed the limit of {ExpandedBytesMax} bytes");
            }
        }

        return expanded.WrittenSpan;
    }

    /// <summary>Replaces the uncompressed records and one more with a chunk, if that fits.</summary>
    private bool TryCompress(ReadOnlySpan<byte> next)
    {
        using var buffer = new MemoryStream();
        using (var deflate = new DeflateStream(buffer, CompressionLevel.Optimal))
        {
            deflate.Write(_records.WrittenSpan);
            deflate.Write(next);
        }

        string chunk = $"{Separator}{Compressed}{Convert.ToBase64String(buffer.ToArray())}";
        if (chunk.Length > _records.WrittenCount + Math.Min(next.Length, FreeBytes))
        {
            return false;
        }

        Encoding.UTF8.GetBytes(chunk, _chunks);
        _records.ResetWrittenCount();
        return true;
    }
}
