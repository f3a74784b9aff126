using System.Globalization;
using Wiber.Node.Api.Problems;

namespace Wiber.Node.Api.Jobs;

/// <summary>How much of a job's output a client has received. It depends on no leader's memory.</summary>
/// <param name="Index">The lease of the latest attempt that it has received, or the log index of that attempt's record.</param>
/// <param name="StartedMs">When that attempt started, which identifies its record.</param>
/// <param name="Attempt">The number of that attempt.</param>
/// <param name="Line">The number of its next line, or 0 if it is complete.</param>
/// <param name="FailedUs">The time of the latest failure that was reported.</param>
/// <param name="HasLast">Whether that attempt can be the job's last, because no sign of another was seen after it.</param>
internal readonly record struct FollowCursor(long Index, long StartedMs, int Attempt, long Line, long FailedUs, bool HasLast)
{
    /// <exception cref="ProblemException">The text is not a cursor.</exception>
    public static FollowCursor Parse(string text)
    {
        static long? ToNumber(string part) =>
            long.TryParse(part, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value) ? value : null;

        return Array.ConvertAll(text.Split('.'), ToNumber)
            is [>= 0 and { } index, { } started, >= 0 and < int.MaxValue and { } attempt,
                >= 0 and { } line, >= 0 and { } failed, (0 or 1) and { } last]
            ? new FollowCursor(index, started, (int)attempt, line, failed, last == 1)
            : throw JobLister.NotCursor(text);
    }

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Index}.{StartedMs}.{Attempt}.{Line}.{FailedUs}.{(HasLast ? 1 : 0)}");
}
