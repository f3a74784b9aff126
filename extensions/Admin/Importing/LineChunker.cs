using System.Runtime.CompilerServices;
using Wiber.Protocol.Text;

namespace Wiber.Admin.Importing;

/// <summary>A line of the input.</summary>
/// <param name="Number">Where it begins, from 1.</param>
/// <param name="Text">The line without its end.</param>
internal readonly record struct InputLine(long Number, ReadOnlyMemory<byte> Text);

/// <summary>The input cannot be cut into lines from here on.</summary>
/// <param name="line">The line, from 1.</param>
/// <param name="message">What is wrong.</param>
internal sealed class LineInputException(long line, string message) : Exception(message)
{
    public long Line { get; } = line;
}

/// <summary>
/// Cuts a stream into lines and returns them in chunks: full ones while input comes fast, small ones soon when it trickles.
/// Lines end with LF or CRLF; the last one needs no end. An input that ends with a line end has no empty line after it.
/// In text without any LF, lines end with CR.
/// </summary>
internal sealed class LineChunker(Stream input, LineChunkOptions options)
{
    private const int BufferBytes = 64 * 1024;

    /// <summary>More than a pipe holds, because a reader whose buffer was filled waits for more input before it returns any.</summary>
    private const int ReaderBytes = 80_000;

    private readonly StreamReader? _text = options.Kind == LineKind.Bytes ? null : InputText.Open(input, ReaderBytes);
    private readonly char[] _chars = new char[BufferBytes];
    private readonly byte[] _bytes = new byte[BufferBytes];
    private readonly JsonLineEnds? _jsonEnds = options.Kind == LineKind.Json ? new JsonLineEnds() : null;

    // Bytes are only ever appended, and a full buffer is left behind for a new one: lines that were handed on stay valid.
    private byte[] _buffer = new byte[BufferBytes];
    private int _start;
    private int _searched;
    private int _end;
    private bool _isAtEnd;
    private bool _hasLines;
    private bool _usesCr;

    /// <summary>The line that begins at the start.</summary>
    private long _number = 1;

    /// <summary>Reads to the end. The input is read ahead by one buffer at most while a chunk is being worked on.</summary>
    /// <exception cref="LineInputException">After the lines before it were handed on.</exception>
    public async IAsyncEnumerable<IReadOnlyList<InputLine>> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lines = new List<InputLine>();
        int bytes = 0;
        Task<ReadOnlyMemory<byte>>? read = null;
        Task linger = Task.CompletedTask;
        while (true)
        {
            bool isFull = false;
            while (!isFull && TryTakeLine(out InputLine line))
            {
                linger = lines.Count == 0 ? Task.Delay(options.Linger, cancellationToken) : linger;
                lines.Add(line);
                bytes += line.Text.Length;
                isFull = lines.Count >= options.LinesMax || bytes >= options.ChunkBytesMax;
            }

            bool isOver = _isAtEnd && !isFull;
            bool isLineTooLong = !isFull && _end - _start > options.LineBytesMax;
            if (!isFull && !isOver && !isLineTooLong)
            {
                // Console streams block the caller even in ReadAsync.
                read ??= Task.Run(() => ReadInputAsync(cancellationToken), cancellationToken);

                // Lines that wait go out before a failure of the next read is told.
                if (lines.Count == 0 || (await Task.WhenAny(read, linger).ConfigureAwait(false) == read && !read.IsFaulted))
                {
                    // A read of a terminal or pipe cannot be taken back; it is left behind when the caller gives up.
                    Append((await read.WaitAsync(cancellationToken).ConfigureAwait(false)).Span);
                    read = null;
                    continue;
                }
            }

            if (lines.Count > 0)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return lines;
                lines = [];
                bytes = 0;
            }

            if (isLineTooLong)
            {
                throw new LineInputException(
                    _number, $"the line exceeds the limit of {options.LineBytesMax} bytes");
            }

            if (isOver)
            {
                if (_jsonEnds is { IsInArray: true })
                {
                    throw new LineInputException(_number, "the input ends before the closing ] of the message array");
                }

                yield break;
            }
        }
    }

    /// <summary>
    /// Replaces CR with LF if the input ends, or exceeds the line limit, before its first LF. In any other input, a CR within a line
    /// is data, such as the updates of a progress bar in a log.
    /// </summary>
    /// <param name="length">The number of bytes that were just read.</param>
    private void ConvertCrLineEnds(int length)
    {
        Span<byte> buffered = _buffer.AsSpan(0, _end);
        if (_usesCr)
        {
            buffered[^length..].Replace((byte)'\r', (byte)'\n');
        }
        else if (!_hasLines && options.Kind != LineKind.Bytes && (_isAtEnd || _end > options.LineBytesMax)
            && buffered.Contains((byte)'\r') && !buffered.Contains((byte)'\n'))
        {
            _usesCr = true;
            _searched = 0;
            buffered.Replace((byte)'\r', (byte)'\n');
        }
    }

    private bool TryTakeLine(out InputLine line)
    {
        ReadOnlySpan<byte> fresh = _buffer.AsSpan(_searched, _end - _searched);
        int found = _jsonEnds is null ? fresh.IndexOf((byte)'\n') : _jsonEnds.Find(fresh);
        _searched = found < 0 ? _end : _searched + found + 1;
        if (found < 0 && !(_isAtEnd && _end > _start))
        {
            line = default;
            return false;
        }

        int lineEnd = found < 0 ? _end : _searched - 1;
        ReadOnlyMemory<byte> whole = _buffer.AsMemory(_start, lineEnd - _start);
        int blank = _jsonEnds is null ? 0 : whole.Length - whole.Span.TrimStart(" \t\r\n"u8).Length;
        line = new InputLine(
            _number + whole.Span[..blank].Count((byte)'\n'),
            whole.Span.EndsWith("\r"u8) ? whole[..^1] : whole);
        _number += _buffer.AsSpan(_start, _searched - _start).Count((byte)'\n');
        _start = _searched;
        _hasLines = true;
        return true;
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length > _buffer.Length - _end)
        {
            int rest = _end - _start;
            byte[] next = new byte[Math.Max(BufferBytes, (rest * 2) + bytes.Length)];
            _buffer.AsSpan(_start, rest).CopyTo(next);
            (_buffer, _searched, _end, _start) = (next, rest, rest, 0);
        }

        bytes.CopyTo(_buffer.AsSpan(_end));
        _end += bytes.Length;
        _isAtEnd = bytes.IsEmpty;
        ConvertCrLineEnds(bytes.Length);
    }

    private async Task<ReadOnlyMemory<byte>> ReadInputAsync(CancellationToken cancellationToken)
    {
        if (_text is null)
        {
            return _bytes.AsMemory(0, await input.ReadAsync(_bytes, cancellationToken).ConfigureAwait(false));
        }

        // The last element is kept free, to complete a surrogate pair. The reader already has its second half.
        int length = await _text.ReadAsync(_chars.AsMemory(..^1), cancellationToken).ConfigureAwait(false);
        if (length > 0 && char.IsHighSurrogate(_chars[length - 1]))
        {
            _chars[length++] = (char)_text.Read();
        }

        // In UTF-16 without a BOM, the first NUL can follow the first LF. The line before it must be rejected too.
        int end = _hasLines ? -1 : Array.IndexOf(_chars, '\n', 0, length);
        if (end >= 0 && end + 1 < length && _chars[end + 1] == '\0')
        {
            _chars[end] = '\0';
        }

        return InputText.ToUtf8(_text, _chars.AsSpan(0, length));
    }
}

/// <summary>When lines are handed on together.</summary>
internal sealed record LineChunkOptions
{
    /// <summary>The most lines of a chunk.</summary>
    public int LinesMax { get; init; } = 500;

    /// <summary>A chunk that has this many bytes is complete.</summary>
    public int ChunkBytesMax { get; init; } = 256 * 1024;

    /// <summary>The longest line; when sending, the format's.</summary>
    public int LineBytesMax { get; init; } = 1024 * 1024;

    /// <summary>What lines are; when sending, the format's.</summary>
    public LineKind Kind { get; init; } = LineKind.Text;

    /// <summary>How long a line waits for others to go with it.</summary>
    public TimeSpan Linger { get; init; } = TimeSpan.FromMilliseconds(20);
}
