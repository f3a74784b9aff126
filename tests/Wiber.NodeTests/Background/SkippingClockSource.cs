using Wiber.Node.Background.Retention;
using Wiber.Node.Clock;
using Wiber.Node.Host;
using Wiber.NodeTests.Api.OpenApi;

namespace Wiber.NodeTests.Background;

/// <summary>This machine's clocks, which a test can move.</summary>
internal sealed class SkippingClockSource : IClockSource
{
    private const long StepUs = ExpiryClock.PauseUsMax / 3;

    private readonly SystemClockSource _system = new();
    private long _skippedUs;
    private long _steppedUs;

    public long MonotonicUs => _system.MonotonicUs + Volatile.Read(ref _skippedUs);

    public long WallUs => _system.WallUs + Volatile.Read(ref _skippedUs) + Volatile.Read(ref _steppedUs);

    public void StepWall(int days) => Interlocked.Add(ref _steppedUs, days * TimeSpan.MicrosecondsPerDay);

    /// <summary>Moves both clocks, in steps that the node counts as running time.</summary>
    public void Run(SingleNode node, TimeSpan time)
    {
        for (long passedUs = 0; passedUs < time.TotalMicroseconds; passedUs += StepUs)
        {
            Interlocked.Add(ref _skippedUs, StepUs);
            node.ExpiryClock.Read();
        }
    }
}
