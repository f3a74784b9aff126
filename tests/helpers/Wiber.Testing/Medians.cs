namespace Wiber.Testing;

/// <summary>The median of measurements. For an even count, it is the mean of the middle two.</summary>
public static class Medians
{
    public static double Median(this IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    public static double Median(this IEnumerable<long> values) => values.Select(value => (double)value).Median();

    public static TimeSpan Median(this IEnumerable<TimeSpan> times) => TimeSpan.FromTicks((long)times.Select(time => time.Ticks).Median());
}
