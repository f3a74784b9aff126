using Wiber.Client.Configuration;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.Digests;
using Wiber.Node.Clock;
using Wiber.Node.Replica;
using Wiber.Node.Storage;
using Wiber.Platform.Files;

namespace Wiber.Node.Host.Composition;

/// <summary>Everything that differs between the daemon and the simulator. Only the groups of <see cref="NodeRuntime"/> receive it.</summary>
internal sealed record NodeEnvironment(
    LiveSettings Settings, OwnedDisk Disk, NodeData Data, NodeClocks Clocks, Random Random, IPeers Peers, IJobScheduler Jobs,
    IReplicaHost Replica, ILogger Logger)
{
    /// <summary>Null if the cluster has no tokens.</summary>
    public Authenticator? Tokens { get; init; }

    /// <summary>Null if the host keeps no marker.</summary>
    public IMemberMarker? Marker { get; init; }

    /// <inheritdoc cref="ClusterConfig.BootstrapsOnStart"/>
    public bool BootstrapsOnStart { get; init; }

    /// <inheritdoc cref="DigestParts.RebuildAllowedAtMs"/>
    public long RebuildAllowedAtMs { get; init; }

    /// <summary>Replaces a record of options. The simulator uses it to narrow limits and to inject bugs.</summary>
    public Func<object, object> Decorator { private get; init; } = options => options;

    public T Decorate<T>(T options)
        where T : class => (T)Decorator(options);
}

/// <summary>The readings that the node takes from its synchronized clock. The simulator overrides them to bypass synchronization.</summary>
internal class NodeClocks(IClockSource source, int driftPpmMax)
{
    public SynchronizedClock Clock { get; } = new(source, new DriftLimit(driftPpmMax));

    public virtual bool IsConfirmed() => Clock.IsConfirmed;

    public virtual ClockReading ReadForTimestamps() => Clock.Read();

    public virtual ClockReading ReadForExpiry() => Clock.Read();

    public virtual ElapsedTime ReadElapsed() => ElapsedTime.Of(Clock.Source);

    public virtual ElapsedTime ReadRunningTime() => ElapsedTime.Of(Clock.Source);

    public virtual CalendarReading ReadCalendar() => Clock.ReadCalendar();
}
