using System.Diagnostics;
using System.Net;
using Wiber.Client.Configuration;
using Wiber.Node.Clock;

namespace Wiber.Node.Host;

/// <summary>The clocks of this machine.</summary>
internal sealed class SystemClockSource : IClockSource
{
    private static readonly long TicksPerSecond = Stopwatch.Frequency;

    public long MonotonicUs
    {
        get
        {
            // Not multiplied at once: a machine that is up for long would overflow.
            (long seconds, long rest) = Math.DivRem(Stopwatch.GetTimestamp(), TicksPerSecond);
            return (seconds * 1_000_000) + (rest * 1_000_000 / TicksPerSecond);
        }
    }

    public long WallUs => (DateTime.UtcNow.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
}

/// <summary>The clocks of a machine that is not as well kept as this one, for tests.</summary>
internal sealed class ShiftedClockSource : IClockSource
{
    private const long UsPerMs = 1_000;

    private readonly IClockSource _source;
    private readonly ClockShift _shift;
    private readonly long _startUs;

    public ShiftedClockSource(IClockSource source, ClockShift shift)
    {
        _source = source;
        _shift = shift;
        _startUs = source.MonotonicUs;
    }

    public long MonotonicUs
    {
        get
        {
            long realUs = _source.MonotonicUs;
            return realUs + Drifted(realUs);
        }
    }

    public long WallUs
    {
        get
        {
            long realUs = _source.MonotonicUs;
            bool isSetForth = (realUs - _startUs) / (ClockShift.StepIntervalMs * UsPerMs) % 2 == 1;
            long wrongMs = _shift.OffsetMs + (isSetForth ? _shift.StepMs : 0);
            return _source.WallUs + (wrongMs * UsPerMs) + Drifted(realUs);
        }
    }

    private long Drifted(long realUs) => (realUs - _startUs) * _shift.DriftPpm / 1_000_000;
}

/// <summary>How wrong a node's clocks are made on purpose, for tests.</summary>
/// <param name="OffsetMs">Milliseconds that the wall clock is ahead.</param>
/// <param name="DriftPpm">Millionths by which both clocks run faster.</param>
/// <param name="StepMs">Milliseconds by which the wall clock is set forth and back again, in turns.</param>
internal readonly record struct ClockShift(int OffsetMs, int DriftPpm, int StepMs = 0)
{
    /// <summary>How long the wall clock goes on between two steps.</summary>
    public const int StepIntervalMs = 5_000;

    /// <summary>A wrong clock on purpose has no place in a cluster that others could use.</summary>
    /// <exception cref="StartException">There is one, and not every node is on this machine.</exception>
    public void RequireLoopback(ClusterConfig cluster)
    {
        NodeConfig? elsewhere = cluster.Nodes.FirstOrDefault(node => !IsLoopback(node.Host));
        if (this != default && elsewhere is not null)
        {
            throw new StartException(
                "--test-clock-offset-ms, --test-clock-drift-ppm and --test-clock-step-ms are for tests only: "
                + $"every host in cluster.toml must be a loopback address, but node {elsewhere.Id} has host {elsewhere.Host}");
        }
    }

    private static bool IsLoopback(string host) =>
        host == "localhost" || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));
}
