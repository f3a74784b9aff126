using System.Globalization;
using System.Text.RegularExpressions;

namespace Wiber.Client.Text;

/// <summary>Parses timestamps.</summary>
internal static partial class Instant
{
    private const int SecondsEnd = 19;
    private const int TickDigits = 7;

    /// <summary>
    /// Tries to parse an RFC 3339 timestamp, such as <c>2026-01-31T12:00:00Z</c>. It also accepts <c>t</c>, <c>z</c> and a
    /// space instead of <c>T</c>. A fraction of any length is truncated to 100 ns. A leap second is allowed only in the last
    /// minute of a UTC month and, as in POSIX, maps to the following second.
    /// </summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="time">The time in UTC.</param>
    /// <returns>False if the text is invalid or outside the years 1 to 9999.</returns>
    public static bool TryParse(ReadOnlySpan<char> text, out DateTimeOffset time)
    {
        time = default;
        if (text.Length <= SecondsEnd
            || (text[4], text[7], text[13], text[16]) != ('-', '-', ':', ':')
            || text[10] is not ('T' or 't' or ' '))
        {
            return false;
        }

        int year = Number(text[..4]);
        int month = Number(text[5..7]);
        int day = Number(text[8..10]);
        int second = Number(text[17..SecondsEnd]);
        bool isDay = year >= 1 && month is >= 1 and <= 12 && day >= 1 && day <= DateTime.DaysInMonth(year, month);
        if (!isDay
            || !TryReadClock(text[11..16], out TimeSpan clock)
            || second is < 0 or > 60
            || !TryReadFraction(text[SecondsEnd..], out long fraction, out int fractionEnd)
            || !TryReadOffset(text[(SecondsEnd + fractionEnd)..], out TimeSpan offset))
        {
            return false;
        }

        long ticks = new DateTime(year, month, day).Ticks + (clock - offset).Ticks + (second * TimeSpan.TicksPerSecond);
        if (ticks < 0 || ticks + fraction > DateTime.MaxValue.Ticks
            || (second == 60 && new DateTime(ticks) is not { Day: 1, TimeOfDay.Ticks: 0 }))
        {
            return false;
        }

        time = new DateTimeOffset(ticks + fraction, TimeSpan.Zero);
        return true;
    }

    /// <summary>
    /// Tries to parse a time that a user typed: RFC 3339, or a short form such as <c>2026-01-31</c> or <c>2026-01-31 12:00</c>.
    /// An RFC 3339 time with a nonstandard offset, such as <c>+0530</c>, is rejected. So is a date such as
    /// <c>04.03.2026</c>, which would be read with day and month swapped.
    /// </summary>
    /// <param name="text">The text to parse.</param>
    /// <param name="zone">The time zone to assume if the text has no offset.</param>
    /// <param name="time">The parsed time.</param>
    public static bool TryParseTyped(string text, DateTimeStyles zone, out DateTimeOffset time) =>
        TryParse(text, out time)
        || (!OtherOffset().IsMatch(text)
            && !DayFirstDate().IsMatch(text)
            && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, zone, out time));

    /// <summary>Whether a text is a local time without a date that has passed today. As a due time, it may be meant for tomorrow.</summary>
    internal static bool IsPastTimeOfDay(string text) =>
        DateTime.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.NoCurrentDateDefault, out DateTime typed)
        && typed.Year == 1 && typed.TimeOfDay < DateTime.Now.TimeOfDay;

    /// <summary>Hours and minutes.</summary>
    private static bool TryReadClock(ReadOnlySpan<char> text, out TimeSpan clock)
    {
        int hour = Number(text[..2]);
        int minute = Number(text[3..]);
        clock = new TimeSpan(hour, minute, 0);
        return text[2] == ':' && hour is >= 0 and <= 23 && minute is >= 0 and <= 59;
    }

    private static bool TryReadFraction(ReadOnlySpan<char> text, out long ticks, out int end)
    {
        ticks = 0;
        end = 0;
        if (text is not ['.', ..])
        {
            return true;
        }

        for (end = 1; end < text.Length && char.IsAsciiDigit(text[end]); end++)
        {
            ticks = end <= TickDigits ? (ticks * 10) + text[end] - '0' : ticks;
        }

        for (int digits = end; digits <= TickDigits; digits++)
        {
            ticks *= 10;
        }

        return end > 1;
    }

    private static bool TryReadOffset(ReadOnlySpan<char> text, out TimeSpan offset)
    {
        offset = TimeSpan.Zero;
        if (text is ['Z' or 'z'])
        {
            return true;
        }

        if (text is not ['+' or '-', _, _, _, _, _] || !TryReadClock(text[1..], out offset))
        {
            return false;
        }

        offset = text[0] == '-' ? -offset : offset;
        return true;
    }

    /// <summary>A number of digits; less than 0 if something else is among them.</summary>
    private static int Number(ReadOnlySpan<char> digits)
    {
        int number = 0;
        foreach (char digit in digits)
        {
            if (!char.IsAsciiDigit(digit))
            {
                return -1;
            }

            number = (number * 10) + digit - '0';
        }

        return number;
    }

    [GeneratedRegex(@"^\d+-\d+-\d+[Tt ][\d:.,]+[+-](?!\d\d:\d\d$)", RegexOptions.CultureInvariant)]
    private static partial Regex OtherOffset();

    [GeneratedRegex(@"^\s*\d\d?\.\s*\d\d?\.", RegexOptions.CultureInvariant)]
    private static partial Regex DayFirstDate();
}
