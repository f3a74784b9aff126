namespace Wiber.Admin.Importing;

/// <summary>
/// Finds where messages in JSON end: with their line; and in an array, which begins a line and may take many, behind each item.
/// </summary>
internal sealed class JsonLineEnds
{
    private Place _place;
    private int _depth;
    private bool _isString;
    private bool _isEscaped;

    private enum Place
    {
        LineStart,
        Line,
        Array,
    }

    /// <summary>Whether an array has begun and not ended.</summary>
    public bool IsInArray => _place == Place.Array;

    /// <summary>The place of the next end, or -1. What was looked through is not shown again.</summary>
    public int Find(ReadOnlySpan<byte> bytes)
    {
        if (_place == Place.LineStart)
        {
            int first = bytes.IndexOfAnyExcept(" \t\r"u8);
            if (first < 0 || bytes[first] == '\n')
            {
                return first;
            }

            _place = bytes[first] == '[' ? Place.Array : Place.Line;
            if (IsInArray)
            {
                return first;
            }
        }

        if (_place == Place.Line)
        {
            int end = bytes.IndexOf((byte)'\n');
            _place = end < 0 ? Place.Line : Place.LineStart;
            return end;
        }

        return FindItemEnd(bytes);
    }

    private int FindItemEnd(ReadOnlySpan<byte> bytes)
    {
        for (int i = 0; i < bytes.Length; i++)
        {
            byte next = bytes[i];
            if (_isString)
            {
                _isString = _isEscaped || next != '"';
                _isEscaped = !_isEscaped && next == '\\';
                continue;
            }

            if (_depth == 0 && (next is (byte)',' or (byte)']'))
            {
                _place = next == ']' ? Place.LineStart : Place.Array;
                return i;
            }

            _isString = next == '"';
            _depth += next switch
            {
                (byte)'{' or (byte)'[' => 1,
                (byte)'}' or (byte)']' when _depth > 0 => -1,
                _ => 0,
            };
        }

        return -1;
    }
}
