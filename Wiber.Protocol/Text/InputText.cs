using System.Text;
using System.Text.Unicode;
using Wiber.Protocol.Files;

namespace Wiber.Protocol.Text;

/// <summary>
/// The exception that is thrown when text is not in a supported encoding. The message states the line, the invalid data and the
/// remedy.
/// </summary>
/// <param name="line">The one-based line number.</param>
/// <param name="detail">The description of the problem, without the line.</param>
internal sealed class TextEncodingException(int line, string detail) : IOException($"line {line}: {detail}")
{
    /// <summary>Gets the one-based line number.</summary>
    public int Line { get; } = line;

    /// <summary>Gets the description of the problem, without the line.</summary>
    public string Detail { get; } = detail;
}

/// <summary>Decodes user-written text: UTF-8, or the encoding that a byte order mark (BOM) specifies.</summary>
internal static class InputText
{
    public const string NotUtf8 = "not valid UTF-8; if it uses a legacy code page such as Windows-1252, convert it to UTF-8";

    /// <summary>
    /// These noncharacters replace invalid bytes. An exception would not identify their line, and would discard the lines before it.
    /// </summary>
    private const string Invalid = "\uFDD0\uFFFE\uFDEF";

    private static readonly byte[] InvalidBytes = Encoding.UTF8.GetBytes(Invalid);

    private static readonly Encoding Marking =
        Encoding.GetEncoding("utf-8", EncoderFallback.ExceptionFallback, new DecoderReplacementFallback(Invalid));

    /// <summary>Opens a reader that leaves the stream open.</summary>
    public static StreamReader Open(Stream input, int bufferBytes = -1) =>
        new(input, Marking, detectEncodingFromByteOrderMarks: true, bufferBytes, leaveOpen: true);

    /// <summary>Converts text from a reader of <see cref="Open"/> to UTF-8, which <see cref="FindFault"/> must then check.</summary>
    public static byte[] ToUtf8(StreamReader reader, ReadOnlySpan<char> text)
    {
        if (!ReferenceEquals(reader.CurrentEncoding, Marking))
        {
            // The decoder that a BOM selects replaces invalid bytes with U+FFFD.
            text = text.ToString().Replace("\uFFFD", Invalid, StringComparison.Ordinal);
        }

        byte[] utf8 = new byte[Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(text, utf8);
        return utf8;
    }

    /// <summary>Returns null for correctly decoded text, and otherwise the end of a sentence that begins with "the text is".</summary>
    public static string? FindFault(ReadOnlySpan<byte> utf8)
    {
        if (utf8.Contains((byte)0))
        {
            return "not UTF-8, because it has a NUL byte; if it is UTF-16 without a byte order mark, convert it to UTF-8";
        }

        return utf8.IndexOf(InvalidBytes) >= 0 || !Utf8.IsValid(utf8) ? NotUtf8 : null;
    }

    /// <summary>Decodes text and removes its BOM.</summary>
    /// <exception cref="TextEncodingException">The text is not in a supported encoding.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        using StreamReader reader = Open(new MemoryStream(bytes.ToArray()));
        string text = reader.ReadToEnd();
        int number = 0;
        foreach (string line in text.Split('\n'))
        {
            number++;
            if (FindFault(ToUtf8(reader, line)) is { } fault)
            {
                throw new TextEncodingException(number, $"the text is {fault}");
            }
        }

        return text;
    }

    /// <summary>Encodes the new text of a file in the file's encoding, with a BOM if the file has one.</summary>
    public static byte[] EncodeLike(string text, byte[] file)
    {
        using StreamReader reader = Open(new MemoryStream(file));
        reader.Peek();
        ReadOnlySpan<byte> mark = reader.CurrentEncoding.Preamble;
        return [.. file.AsSpan().StartsWith(mark) ? mark : [], .. reader.CurrentEncoding.GetBytes(text)];
    }

    /// <summary>Reads a text file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="bytesMax">The maximum size. Reading also stops there for a pipe or device.</param>
    /// <exception cref="TextEncodingException">The text is not in a supported encoding.</exception>
    /// <exception cref="IOException">The file cannot be read or is too large.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static string ReadFile(string path, int bytesMax) => Decode(SharedFile.ReadAllBytes(path, bytesMax));
}
