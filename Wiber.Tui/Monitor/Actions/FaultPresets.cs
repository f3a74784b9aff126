namespace Wiber.Tui.Monitor.Actions;

/// <summary>The faults that the monitor's keys inject.</summary>
internal static class FaultPresets
{
    public const int DelayMs = 100;
    public const int Megabits = 10;

    /// <summary>Far above the default <c>max_skew_ms</c>, so that the node is reported.</summary>
    public const int SkewMinutes = 1;

    /// <summary>It shows in the commit latency, and is below the default election timeout.</summary>
    public static NodeSlowdown Slowdown { get; } = new() { LinkDelayMs = DelayMs, LinkBitsPerSecond = Megabits * 1_000_000 };
}
