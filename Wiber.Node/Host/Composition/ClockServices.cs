using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Host.Metrics;
using Wiber.Node.Metrics;

namespace Wiber.Node.Host.Composition;

/// <summary>Timestamps, clock synchronization, and the clock of deletions by age.</summary>
internal sealed class ClockServices : IAsyncDisposable
{
    public ClockServices(NodeEnvironment env)
    {
        NodeClocks clocks = env.Clocks;
        MessageBroker broker = env.Data.Broker;
        ClockReading ReadLogTime()
        {
            ClockReading reading = clocks.ReadForTimestamps();
            return reading with { TimeUs = broker.Rewinds.ToLog(reading.TimeUs) };
        }

        Timestamps = Recovery.CreateClock(env.Data.Log, ReadLogTime, clocks.ReadElapsed, clocks.IsConfirmed);
        Synchronizer = new ClockSynchronizer(
            env.Data.Self, (ulong)env.Random.NextInt64(1, long.MaxValue), clocks.Clock, Timestamps, env.Settings.Cluster.Clock,
            env.Peers, env.Logger)
        {
            Rewinds = () => broker.Rewinds,
        };
        Expiry = new ExpiryClock(env.Disk, clocks.Clock, clocks.ReadForExpiry, clocks.ReadRunningTime, () => Timestamps.LatestUs)
        {
            HasLeader = () => env.Replica.GetStatus().Leader is not null,
        };
        env.Jobs.Add([Synchronizer], Synchronizer.Signal);
    }

    public HybridClock Timestamps { get; }

    public ClockSynchronizer Synchronizer { get; }

    public ExpiryClock Expiry { get; }

    public void Export(IServiceCollection services, MetricRegistry metrics, DelayedDelivery delays)
    {
        services.AddSingleton(Synchronizer).AddSingleton(Synchronizer.Clock).AddSingleton(Expiry);
        metrics.Add(ClockMetrics.Of(Synchronizer, delays));
    }

    public ValueTask DisposeAsync()
    {
        Expiry.Save();
        return Synchronizer.DisposeAsync();
    }
}
