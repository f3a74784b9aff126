namespace Wiber.Tui.Monitor.State;

/// <summary>
/// The last lines of a log, bounded in number and in characters. Lines are numbered from 0 in the order they came; a number stays
/// with its line when older ones go.
/// </summary>
/// <remarks>
/// The one part of the state that is changed in place, by the reducer alone: thousands of lines would be copied for each new one.
/// </remarks>
internal sealed class LogBuffer
{
    private const int LinesMax = 5_000;
    private const int CharsMax = 2 * 1024 * 1024;

    private readonly Queue<int> _lengths = new();
    private readonly LogLine[] _lines = new LogLine[LinesMax];
    private readonly Queue<long> _matches = new();
    private string? _searched;
    private long _searchedEnd;
    private int _chars;

    /// <summary>The number of the oldest line that is kept.</summary>
    public long First => End - _lengths.Count;

    /// <summary>The number that the next line gets.</summary>
    public long End { get; private set; }

    public LogLine this[long number]
    {
        get
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(number, First);
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(number, End);
            return _lines[number % LinesMax];
        }
    }

    /// <summary>How many lines have a text. Each line is looked at once, however often this is asked.</summary>
    public int CountMatches(string text)
    {
        if (text != _searched)
        {
            (_searched, _searchedEnd) = (text, First);
            _matches.Clear();
        }

        for (long number = Math.Max(_searchedEnd, First); number < End; number++)
        {
            if (LogSearch.Matches(this[number], text))
            {
                _matches.Enqueue(number);
            }
        }

        _searchedEnd = End;
        while (_matches.TryPeek(out long first) && first < First)
        {
            _matches.Dequeue();
        }

        return _matches.Count;
    }

    /// <summary>Whether a line only repeats its predecessor, or the last short form about the same subject.</summary>
    public bool IsRepeat(long number)
    {
        const int LookBackMax = 4;
        LogLine line = this[number];
        for (long earlier = number - 1; earlier >= Math.Max(First, number - LookBackMax); earlier--)
        {
            LogLine other = this[earlier];
            if (line.Brief is null)
            {
                return other.Text == line.Text;
            }

            // The first word is the subject, such as a peer. Lines about other subjects can come in between.
            if (other.Brief?.Split(' ')[0] == line.Brief.Split(' ')[0])
            {
                return other.Brief == line.Brief;
            }
        }

        return false;
    }

    public void Add(LogLine line)
    {
        _lines[End % LinesMax] = line;
        End++;
        _lengths.Enqueue(line.Text.Length);
        _chars += line.Text.Length;
        while (_lengths.Count > LinesMax || (_chars > CharsMax && _lengths.Count > 1))
        {
            _chars -= _lengths.Dequeue();
        }
    }
}

/// <summary>Which part of a log is shown.</summary>
/// <param name="Bottom">The number of the last line shown; null follows the end.</param>
internal readonly record struct LogView(long? Bottom)
{
    public static LogView Following => new(null);

    public bool IsFollowing => Bottom is null;

    /// <summary>The last line shown, as long as the log has any; -1 if it has none.</summary>
    public long BottomOf(LogBuffer log) => Bottom is { } bottom ? Math.Clamp(bottom, log.First, log.End - 1) : log.End - 1;

    /// <summary>The view moved by so many lines that match; up is negative. At the end it follows again.</summary>
    public LogView Move(LogBuffer log, string? filter, int lineCount)
    {
        // What is shown last may be further up than where the view stands: lines that do not match are not there.
        long bottom = Math.Max(LogSearch.Find(log, filter, BottomOf(log), -1), log.First);
        int step = Math.Sign(lineCount);
        for (int left = Math.Abs(lineCount); left > 0; left--)
        {
            long next = LogSearch.Find(log, filter, bottom + step, step);
            if (next < 0)
            {
                return step > 0 ? Following : At(bottom, log);
            }

            bottom = next;
        }

        return At(bottom, log);
    }

    /// <summary>The view that ends with a line.</summary>
    public static LogView At(long bottom, LogBuffer log) => bottom >= log.End - 1 ? Following : new LogView(Math.Max(bottom, 0));
}

/// <summary>Looks for text in a log; the case of letters does not matter.</summary>
internal static class LogSearch
{
    public static bool Matches(LogLine line, string? text) =>
        text is null
        || line.Text.Contains(text, StringComparison.OrdinalIgnoreCase)
        || line.Level.Equals(text, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// The number of the first line that matches from a place on, going up (-1) or down (1); -1 if there is none.
    /// </summary>
    public static long Find(LogBuffer log, string? text, long from, int step)
    {
        for (long number = from; number >= log.First && number < log.End; number += step)
        {
            if (Matches(log[number], text))
            {
                return number;
            }
        }

        return -1;
    }
}
