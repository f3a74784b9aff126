using System.Globalization;
using Wiber.Protocol.Text;

namespace Wiber.Protocol.Api.Groups;

/// <summary>The value of <see cref="QueuePolicy.RateLimit"/>: a number of starts in a period. The default is no limit.</summary>
internal readonly record struct JobRate(int Count, long PeriodMs)
{
    public const string Expected =
        "expected up to 1000000 starts in a period of up to 366d, such as 5/s, 30/m, 100/15m or 2000/d, or 0 for no limit";

    private const int CountMax = 1_000_000;
    private const long PeriodMsMax = 366 * TimeSpan.TicksPerDay / TimeSpan.TicksPerMillisecond;

    public bool IsLimit => Count is > 0 and <= CountMax && PeriodMs is > 0 and <= PeriodMsMax;

    public static bool TryParse(string text, out JobRate rate)
    {
        rate = text.Split('/') is [var number, [var first, ..] period]
            && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
            && Quantity.TryParseTime(char.IsAsciiDigit(first) ? period : $"1{period}", out long ms)
                ? new JobRate(count, ms)
                : default;
        return rate.IsLimit || text == "0";
    }

    public override string ToString()
    {
        string period = Quantity.Time(PeriodMs);
        return IsLimit ? $"{Count}/{(period is ['1', > '9', ..] ? period[1..] : period)}" : "0";
    }
}
