using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Wiber.Client.Text;

/// <summary>
/// Keeps output within a limit. Output that fits is unchanged. Of longer text, a redrawn line keeps only its last state, and if that
/// is not enough, a marker replaces the middle. Thread-safe.
/// </summary>
internal sealed class OutputBuffer(int bytesMax)
{
    private const int ContinuationBytesMax = 3;

    private readonly ArrayBufferWriter<byte> _kept = new();
    private bool _isTruncated;

    public int Length => _kept.WrittenCount;

    private static ReadOnlySpan<byte> Marker => "\n[... output omitted ...]\n"u8;

    public void Add(ReadOnlySpan<byte> bytes)
    {
        lock (_kept)
        {
            _kept.Write(bytes);
            if (Length > 2 * bytesMax)
            {
                Shrink(bytesMax);
            }
        }
    }

    public void Add(ReadOnlySpan<char> text)
    {
        lock (_kept)
        {
            Encoding.UTF8.GetBytes(text, _kept);
            Add(ReadOnlySpan<byte>.Empty);
        }
    }

    /// <param name="reservedBytes">The part of the limit that other data uses.</param>
    public (byte[] Bytes, bool IsTruncated) Read(int reservedBytes = 0)
    {
        lock (_kept)
        {
            if (Length > bytesMax - reservedBytes)
            {
                Shrink(bytesMax - reservedBytes);
            }

            return (_kept.WrittenSpan.ToArray(), _isTruncated);
        }
    }

    /// <summary>Removes the earlier states of redrawn lines in place. A carriage return at the end of a line stays.</summary>
    private static Span<byte> RemoveRedraws(Span<byte> text)
    {
        int length = 0;
        for (ReadOnlySpan<byte> rest = text; !rest.IsEmpty;)
        {
            int end = rest.IndexOf((byte)'\n');
            ReadOnlySpan<byte> line = end < 0 ? rest : rest[..(end + 1)];
            rest = rest[line.Length..];
            line = line[(line.TrimEnd("\r\n"u8).LastIndexOf((byte)'\r') + 1)..];
            line.CopyTo(text[length..]);
            length += line.Length;
        }

        return text[..length];
    }

    /// <summary>Text that is cut within a character would count as binary.</summary>
    private static int FindCharacterStart(ReadOnlySpan<byte> bytes, int index)
    {
        for (int i = 0; i < ContinuationBytesMax && (bytes[index] & 0xC0) == 0x80; i++)
        {
            index--;
        }

        return index;
    }

    private void Shrink(int limit)
    {
        Span<byte> bytes = _kept.WrittenSpan.ToArray();
        _kept.ResetWrittenCount();
        if (Utf8.IsValid(bytes[..FindCharacterStart(bytes, bytes.Length - 1)]))
        {
            bytes = RemoveRedraws(bytes);
        }

        if (bytes.Length > limit)
        {
            int half = ((limit - Marker.Length) / 2) - ContinuationBytesMax;
            _kept.Write(bytes[..FindCharacterStart(bytes, half)]);
            _kept.Write(Marker);
            bytes = bytes[FindCharacterStart(bytes, bytes.Length - half)..];
            _isTruncated = true;
        }

        _kept.Write(bytes);
    }
}
