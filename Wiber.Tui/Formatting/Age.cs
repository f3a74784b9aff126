namespace Wiber.Tui.Formatting;

/// <summary>The age of a timestamp, which a wrong date can have left in the future.</summary>
internal static class Age
{
    public const string Unknown = "with a future timestamp";

    /// <summary>This machine's clock may be a little behind the cluster's.</summary>
    private static readonly TimeSpan SkewMax = TimeSpan.FromMinutes(1);

    /// <summary>Returns null if the age is unknown, because 0 would hide a job that is stuck.</summary>
    public static TimeSpan? Since(DateTimeOffset? time, DateTimeOffset now) =>
        time is null || time - now > SkewMax ? null : time > now ? TimeSpan.Zero : now - time;
}
