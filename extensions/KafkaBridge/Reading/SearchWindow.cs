using System.Globalization;

namespace Wiber.Kafka.Reading;

/// <summary>
/// How many offsets a backward search reads next. Kafka reads only forward, and compaction can leave gaps of billions of offsets.
/// The
/// window therefore grows quickly across a gap. When it reaches too far into the records before the gap, it is halved until their
/// end is found.
/// </summary>
/// <param name="Offsets">The size of the window in each partition.</param>
/// <param name="IsNarrowing">Whether a larger window held too many records.</param>
internal readonly record struct SearchWindow(long Offsets, bool IsNarrowing = false)
{
    private const char Separator = '~';
    private const int GapGrowth = 32;
    private const long OffsetsMax = long.MaxValue / GapGrowth;

    /// <summary>Splits the result of <see cref="AppendTo"/>. The window is null if the text is a plain cursor.</summary>
    public static (string Cursor, SearchWindow? Window) Split(string before) =>
        before.Split(Separator) is [var cursor, var text]
        && long.TryParse(text, CultureInfo.InvariantCulture, out long offsets)
        && offsets is not 0 and >= -OffsetsMax and <= OffsetsMax
            ? (cursor, new SearchWindow(Math.Abs(offsets), offsets < 0))
            : (before, null);

    /// <summary>
    /// Adds the window to a cursor, so that the next request continues the search instead of starting it again.
    /// </summary>
    public string AppendTo(string cursor) =>
        string.Create(CultureInfo.InvariantCulture, $"{cursor}{Separator}{(IsNarrowing ? -Offsets : Offsets)}");

    /// <summary>Returns the window to try after this one held too many records.</summary>
    public SearchWindow Narrow(long offsetsMin) => new(Math.Max(offsetsMin, Offsets / 2), Offsets / 2 > offsetsMin);

    /// <summary>Returns the window that precedes this one, which was read completely.</summary>
    public SearchWindow Advance(long offsetsMin, bool wasEmpty) =>
        IsNarrowing ? Narrow(offsetsMin) : new(Math.Min(OffsetsMax, Offsets * (wasEmpty ? GapGrowth : 2)));
}
