using System.Runtime.CompilerServices;

namespace Wiber.Protocol.Transport;

internal static class Clocks
{
    /// <summary>Monotonic milliseconds. For the system's clock, this is the tick count, on which its timers also run.</summary>
    public static long NowMs(this TimeProvider time) =>
        time == TimeProvider.System ? Environment.TickCount64 : (long)time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Waits until a task ends, the time has passed or the token is canceled. Never throws.</summary>
    public static ConfiguredTaskAwaitable WaitAtMost(this Task task, long ms, TimeProvider time, CancellationToken cancellationToken) =>
        task.WaitAsync(TimeSpan.FromMilliseconds(Math.Clamp(ms, 0, int.MaxValue)), time, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

/// <summary>A linked token source whose timeout runs on a <see cref="TimeProvider"/>, which the framework's does not support.</summary>
internal sealed class LinkedTimeout : CancellationTokenSource
{
    private readonly CancellationTokenRegistration _link;

    public LinkedTimeout(TimeProvider time, CancellationToken parent)
        : base(Timeout.InfiniteTimeSpan, time) =>
        _link = parent.UnsafeRegister(static source => ((LinkedTimeout)source!).Cancel(), this);

    /// <summary>Replaces <c>CancelAfter</c>, which is banned because a static check cannot see which clock a token source uses.</summary>
    public void Restart(TimeSpan timeout) => CancelAfter(timeout);

    protected override void Dispose(bool disposing)
    {
        _link.Dispose();
        base.Dispose(disposing);
    }
}
