using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>The end of a text, and the numbers of its lines. Only reading splits it, so adding is a copy. Thread-safe.</summary>
internal sealed class LineTail
{
    private const int LineCharsMax = 4_000;

    /// <summary>Every job that prints has a buffer, so it must stay off the large object heap. It is less than a request holds.</summary>
    private const int CharsMax = 40_000;

    private readonly object _gate = new();
    private char[] _buffer = [];
    private int _length;
    private long _first = 1;
    private bool _startsInLine;

    public void Add(ReadOnlySpan<char> text)
    {
        lock (_gate)
        {
            while (!text.IsEmpty)
            {
                if (_length == CharsMax)
                {
                    DropHalf();
                }

                int count = Math.Min(text.Length, CharsMax - _length);
                if (_length + count > _buffer.Length)
                {
                    Array.Resize(ref _buffer, Math.Min(CharsMax, Math.Max(2 * _buffer.Length, _length + count)));
                }

                text[..count].CopyTo(_buffer.AsSpan(_length));
                _length += count;
                text = text[count..];
            }
        }
    }

    /// <summary>Returns the last characters without splitting a surrogate pair.</summary>
    public string TakeEnd(int count)
    {
        lock (_gate)
        {
            int start = Math.Max(0, _length - count);
            return new string(_buffer.AsSpan()[(start > 0 && char.IsLowSurrogate(_buffer[start]) ? start + 1 : start).._length]);
        }
    }

    /// <summary>Returns the lines from a number on. They start later if there are too many.</summary>
    /// <param name="from">The number of the first line that the caller lacks.</param>
    /// <param name="hasEnded">Whether a last line without a line break is complete.</param>
    public (long First, string[] Lines) Read(long from, bool hasEnded)
    {
        (string text, long first, bool startsInLine) = Copy();
        string[] all = text.Split('\n');
        int count = hasEnded && all[^1].Length > 0 ? all.Length : all.Length - 1;
        int start = (int)Math.Clamp(Math.Max(from - first, count - PrintedLines.CountMax), 0, count);
        return (first + start, [.. Enumerable.Range(start, count - start).Select(i => Show(all[i], isCut: i == 0 && startsInLine))]);
    }

    private static string Show(string line, bool isCut)
    {
        string shown = PlainText.OfLine(isCut ? "…" + line : line);
        return shown.Length <= LineCharsMax ? shown : JobError.TakeStart(shown, LineCharsMax - 1) + "…";
    }

    private (string Text, long First, bool StartsInLine) Copy()
    {
        lock (_gate)
        {
            return (new string(_buffer, 0, _length), _first, _startsInLine);
        }
    }

    private void DropHalf()
    {
        const int Half = CharsMax / 2;
        int dropped = Half + _buffer.AsSpan(Half, LineCharsMax).IndexOf('\n') + 1;
        _first += _buffer.AsSpan(0, dropped).Count('\n');
        _startsInLine = _buffer[dropped - 1] != '\n';
        _length -= dropped;
        _buffer.AsSpan(dropped, _length).CopyTo(_buffer);
    }
}
