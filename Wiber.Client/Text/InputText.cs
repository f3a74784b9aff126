using System.Text;
using Wiber.Client.Files;

namespace Wiber.Client.Text;

/// <summary>
/// The exception that is thrown when text is not in a supported encoding. The message states the line, the invalid data and the
/// remedy.
/// </summary>
/// <param name="line">The one-based line number.</param>
/// <param name="detail">The description of the problem, without the line.</param>
/// <param name="innerException">The exception that caused this one, or null.</param>
internal sealed class TextEncodingException(int line, string detail, Exception? innerException = null)
    : IOException($"line {line}: {detail}", innerException)
{
    /// <summary>Gets the one-based line number.</summary>
    public int Line { get; } = line;

    /// <summary>Gets the description of the problem, without the line.</summary>
    public string Detail { get; } = detail;
}

/// <summary>
/// Decodes user-written text: UTF-8 with or without a byte order mark (BOM), and UTF-16, which Windows PowerShell writes.
/// Legacy code pages are rejected, because they cannot be identified.
/// </summary>
internal static class InputText
{
    private const int MarkBytesMax = 4;

    /// <summary>Each with its mark. That of UTF-32 begins like that of UTF-16, and so stands before it.</summary>
    private static readonly Encoding[] Marked =
    [
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    private static readonly Encoding Plain = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);
    private static readonly Encoding PlainUtf16 = new UnicodeEncoding(bigEndian: false, byteOrderMark: false, throwOnInvalidBytes: true);

    /// <summary>
    /// Detects the encoding of text. Its <see cref="Encoding.Preamble"/> is the BOM that the text has, if any. UTF-16 without a
    /// BOM is recognized by a zero second byte.
    /// </summary>
    /// <param name="start">The text, or at least its first four bytes.</param>
    public static Encoding FindEncoding(ReadOnlySpan<byte> start)
    {
        foreach (Encoding encoding in Marked)
        {
            if (start.StartsWith(encoding.Preamble))
            {
                return encoding;
            }
        }

        return start is [not 0, 0, ..] ? PlainUtf16 : Plain;
    }

    /// <summary>Decodes text and removes its BOM.</summary>
    /// <exception cref="TextEncodingException">The text is not in a supported encoding.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        Encoding encoding = FindEncoding(bytes);
        ReadOnlySpan<byte> text = bytes[encoding.Preamble.Length..];
        try
        {
            return encoding.GetString(text);
        }
        catch (DecoderFallbackException error)
        {
            // The index of an unpaired high surrogate lies after it, so the text before the index can be invalid too.
            var lenient = (Encoding)encoding.Clone();
            lenient.DecoderFallback = DecoderFallback.ReplacementFallback;
            int line = 1 + lenient.GetString(text[..error.Index]).Count(each => each == '\n');
            throw new TextEncodingException(line, Describe(error, encoding), error);
        }
    }

    /// <summary>Reads a text file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="bytesMax">The maximum size. Reading also stops there for a pipe or device.</param>
    /// <exception cref="TextEncodingException">The text is not in a supported encoding.</exception>
    /// <exception cref="IOException">The file cannot be read or is too large.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller lacks permission to read the file.</exception>
    public static string ReadFile(string path, int bytesMax)
    {
        using FileStream file = SharedFile.OpenRead(path);
        byte[] buffer = new byte[bytesMax + 1];
        int length = file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        return length <= bytesMax
            ? Decode(buffer.AsSpan(0, length))
            : throw new IOException($"the file is larger than the limit of {bytesMax} bytes");
    }

    /// <summary>Converts text to UTF-8 without a BOM. UTF-8 input is neither copied nor validated.</summary>
    /// <exception cref="TextEncodingException">The text is invalid UTF-16.</exception>
    public static ReadOnlySpan<byte> ToUtf8(ReadOnlySpan<byte> bytes)
    {
        Encoding encoding = FindEncoding(bytes);
        return encoding is UTF8Encoding ? bytes[encoding.Preamble.Length..] : Encoding.UTF8.GetBytes(Decode(bytes));
    }

    /// <summary>
    /// Wraps a stream to convert it to UTF-8 without a BOM as data arrives. Reading invalid UTF-16 throws
    /// <see cref="DecoderFallbackException"/>; UTF-8 is not validated.
    /// </summary>
    public static async Task<Stream> ToUtf8Async(Stream input, CancellationToken cancellationToken)
    {
        byte[] start = new byte[MarkBytesMax];
        int length = 0;
        int read = -1;
        while (read != 0 && MayBeginMark(start.AsSpan(0, length)))
        {
            read = await input.ReadAsync(start.AsMemory(length), cancellationToken).ConfigureAwait(false);
            length += read;
        }

        Encoding encoding = FindEncoding(start.AsSpan(0, length));
        var text = new BegunStream(start.AsMemory(encoding.Preamble.Length..length), input);
        return encoding is UTF8Encoding ? text : Encoding.CreateTranscodingStream(text, encoding, Encoding.UTF8);
    }

    private static string Describe(DecoderFallbackException error, Encoding encoding) => encoding is UTF8Encoding
        ? $"byte 0x{error.BytesUnknown![0]:X2} is not UTF-8; if the text is in an old code page such as Windows-1252, save it as UTF-8"
        : $"the text is not valid {encoding.WebName}; save it as UTF-8";

    /// <summary>Whether more bytes are needed to know; never where a line could end.</summary>
    private static bool MayBeginMark(ReadOnlySpan<byte> start) => start.Length < MarkBytesMax && start switch
    {
        [] or [0xef or 0xfe or 0xff, ..] => true,
        [not (byte)'\n'] => true,
        _ => false,
    };

    /// <summary>A stream of which the beginning was read already.</summary>
    private sealed class BegunStream(ReadOnlyMemory<byte> start, Stream rest) : Stream
    {
        private ReadOnlyMemory<byte> _start = start;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position
        {
            get => throw new NotSupportedException();
            set => throw new NotSupportedException();
        }

        public override int Read(byte[] buffer, int offset, int count) => Take(buffer.AsSpan(offset, count)) is > 0 and var taken
            ? taken
            : rest.Read(buffer, offset, count);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Take(buffer.Span) is > 0 and var taken ? ValueTask.FromResult(taken) : rest.ReadAsync(buffer, cancellationToken);

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        private int Take(Span<byte> buffer)
        {
            int length = Math.Min(buffer.Length, _start.Length);
            _start.Span[..length].CopyTo(buffer);
            _start = _start[length..];
            return length;
        }
    }
}
