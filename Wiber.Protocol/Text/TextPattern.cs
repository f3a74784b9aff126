using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Wiber.Protocol.Text;

/// <summary>
/// Searches UTF-8 data for a string, ignoring case. It skips to candidate positions and never backtracks (Knuth,
/// Morris and Pratt, 1977), so it runs in linear time on any payload.
/// </summary>
internal sealed class TextPattern
{
    private readonly int[] _folded;
    private readonly int[] _fallback;
    private readonly SearchValues<byte> _firstBytes;

    /// <summary>Initializes a new instance that searches for the specified text.</summary>
    /// <param name="text">The text to search for, which must not be empty.</param>
    public TextPattern(ReadOnlySpan<byte> text)
    {
        ArgumentOutOfRangeException.ThrowIfZero(text.Length);
        List<int> folded = [];
        for (int position = 0; position < text.Length;)
        {
            folded.Add(ReadFolded(text, ref position));
        }

        _folded = [.. folded];
        _fallback = FindFallbacks(_folded);

        // The two cases of another letter can differ in every byte, but neither is ASCII.
        _firstBytes = SearchValues.Create(Ascii.IsValid(text[0])
            ? [(byte)_folded[0], (byte)char.ToLowerInvariant((char)text[0])]
            : Enumerable.Range(0x80, 0x80).Select(value => (byte)value).ToArray());
    }

    /// <summary>Determines whether the bytes contain the text, as it is or in a string of JSON with escapes such as <c>\u00fc</c>.</summary>
    public bool IsIn(ReadOnlySpan<byte> bytes) => IsLiterallyIn(bytes) || (bytes.Contains((byte)'\\') && IsInEscapedString(bytes));

    /// <summary>It does not depend on a content type, because Kafka producers declare none.</summary>
    private bool IsInEscapedString(ReadOnlySpan<byte> bytes)
    {
        // An exception for each line of text would be slow.
        if (bytes.Trim(" \t\r\n"u8) is not ([(byte)'{', .., (byte)'}'] or [(byte)'[', .., (byte)']'] or [(byte)'"', .., (byte)'"']))
        {
            return false;
        }

        byte[] unescaped = ArrayPool<byte>.Shared.Rent(bytes.Length);
        try
        {
            var json = new Utf8JsonReader(bytes);
            while (json.Read())
            {
                if (json.ValueIsEscaped && IsLiterallyIn(unescaped.AsSpan(0, json.CopyString(unescaped))))
                {
                    return true;
                }
            }

            return false;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // The rest is not JSON, so its backslashes are ordinary characters.
            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(unescaped);
        }
    }

    private bool IsLiterallyIn(ReadOnlySpan<byte> bytes)
    {
        int matched = 0;
        for (int position = 0; position < bytes.Length;)
        {
            if (matched == 0)
            {
                int skipped = bytes[position..].IndexOfAny(_firstBytes);
                if (skipped < 0)
                {
                    return false;
                }

                position += skipped;
            }

            int folded = ReadFolded(bytes, ref position);
            while (matched > 0 && folded != _folded[matched])
            {
                matched = _fallback[matched - 1];
            }

            if (folded == _folded[matched] && ++matched == _folded.Length)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>For each prefix, how much of its end is a beginning of the text again.</summary>
    private static int[] FindFallbacks(int[] text)
    {
        var fallback = new int[text.Length];
        int matched = 0;
        for (int position = 1; position < text.Length; position++)
        {
            while (matched > 0 && text[position] != text[matched])
            {
                matched = fallback[matched - 1];
            }

            matched += text[position] == text[matched] ? 1 : 0;
            fallback[position] = matched;
        }

        return fallback;
    }

    /// <summary>Returns the next code point in upper case, or the negated byte if the data is not UTF-8 there.</summary>
    private static int ReadFolded(ReadOnlySpan<byte> bytes, ref int position)
    {
        if (Rune.DecodeFromUtf8(bytes[position..], out Rune letter, out int length) != OperationStatus.Done)
        {
            return -bytes[position++];
        }

        position += length;
        return Rune.ToUpperInvariant(letter).Value;
    }
}
