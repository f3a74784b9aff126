using System.Diagnostics;
using Wiber.Benchmarks.Reports;

namespace Wiber.Benchmarks.Pauses;

/// <summary>A time without an acknowledgement or a delivery.</summary>
/// <param name="Length">How long it lasted.</param>
/// <param name="IsOpen">Whether the measurement ended before the pause did.</param>
internal readonly record struct Pause(TimeSpan Length, bool IsOpen)
{
    /// <summary>Finds the longest pause between two <see cref="Stopwatch"/> timestamps.</summary>
    public static Pause FindLongest(IEnumerable<long> successes, long start, long end)
    {
        long[] times = [start, .. successes.Where(time => time > start && time < end), end];
        return times.Zip(times.Skip(1), (from, to) => new Pause(Stopwatch.GetElapsedTime(from, to), to == end))
            .MaxBy(pause => pause.Length);
    }

    public override string ToString() => (IsOpen ? "> " : "") + TextTable.Number(Length.TotalSeconds);
}
