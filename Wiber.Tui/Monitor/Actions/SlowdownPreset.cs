using Wiber.Client.Api;

namespace Wiber.Tui.Monitor.Actions;

/// <summary>The slowdown that the monitor's key applies. It shows in the commit latency, and is below the default election timeout.</summary>
internal static class SlowdownPreset
{
    public const int DelayMs = 100;
    public const int Megabits = 10;

    public static NodeSlowdown Value { get; } = new() { LinkDelayMs = DelayMs, LinkBitsPerSecond = Megabits * 1_000_000 };
}
