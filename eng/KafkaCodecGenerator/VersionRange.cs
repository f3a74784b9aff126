using System.Globalization;

namespace Wiber.KafkaCodecs;

/// <summary>Versions of a message, as schemas write them: <c>3</c>, <c>3-7</c>, <c>3+</c> or <c>none</c>.</summary>
internal readonly struct VersionRange
{
    private VersionRange(int min, int max)
    {
        Min = min;
        Max = max;
    }

    public static VersionRange None { get; } = new(int.MaxValue, -1);

    public int Min { get; }

    public int Max { get; }

    public static VersionRange Parse(string text)
    {
        if (text == "none")
        {
            return None;
        }

        string[] ends = text.Split('-', '+');
        int min = int.Parse(ends[0], CultureInfo.InvariantCulture);
        int max = ends.Length == 1 ? min : ends[1].Length == 0 ? int.MaxValue : int.Parse(ends[1], CultureInfo.InvariantCulture);
        return new VersionRange(min, max);
    }

    public VersionRange Within(VersionRange other)
    {
        int min = Math.Max(Min, other.Min);
        int max = Math.Min(Max, other.Max);
        return min > max ? None : new VersionRange(min, max);
    }

    /// <summary>An expression of C# that says whether <c>version</c>, known to be in another range, is in this one.</summary>
    public string Condition(VersionRange known)
    {
        VersionRange range = Within(known);
        return (range.Min <= known.Min, range.Max >= known.Max) switch
        {
            _ when range.Max < 0 => "false",
            (true, true) => "true",
            (false, true) => $"version >= {range.Min}",
            (true, false) => $"version <= {range.Max}",
            _ => $"version is >= {range.Min} and <= {range.Max}",
        };
    }
}
