using System.CommandLine;

namespace Wiber.Tui.CommandLine;

/// <summary>Creates options whose value is a number. Their errors name the option and its limits.</summary>
internal static class NumberOption
{
    public static Option<long?> Whole(string name, long min, long max, string description) =>
        new(name) { Description = description, HelpName = "N", CustomParser = NumberRule.Whole(name, min, max) };

    /// <summary>A duration, in milliseconds.</summary>
    public static Option<long?> Time(string name, TimeSpan max, string description) =>
        Time(name, (long)max.TotalMilliseconds, description);

    public static Option<long?> Time(string name, long msMax, string description) =>
        new(name) { Description = description, HelpName = "TIME", CustomParser = QuantityRule.Time(name, msMax) };

    public static Option<long?> Bytes(string name, long bytesMax, string description) =>
        new(name) { Description = description, HelpName = "SIZE", CustomParser = QuantityRule.Bytes(name, bytesMax) };

    public static Option<int?> Port(string name, string description) =>
        new(name) { Description = description, HelpName = "PORT", CustomParser = NumberRule.Port(name) };

    public static Option<int?> Partition(string description) => new("--partition", "-p")
    {
        Description = description,
        HelpName = "N",
        CustomParser = result => (int)Math.Min(NumberRule.Whole("--partition", 0)(result), int.MaxValue),
    };
}
