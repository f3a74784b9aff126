using Wiber.Platform.Measuring;

namespace Wiber.Benchmarks.Workloads;

/// <summary>What came of a workload once. What was not measured is null.</summary>
internal sealed record Measurement
{
    /// <summary>Messages that were acknowledged, or read.</summary>
    public long MessageCount { get; init; }

    public TimeSpan Duration { get; init; }

    /// <summary>The workload sets the rate, so systems are compared by their latency.</summary>
    public bool HasFixedRate { get; init; }

    /// <summary>How long messages took.</summary>
    public LatencyHistogram? Latencies { get; init; }

    /// <summary>What the servers used meanwhile.</summary>
    public ServerUsage? Usage { get; init; }

    /// <summary>How long it took each time, of what is done a few times: kills and starts.</summary>
    public IReadOnlyList<TimeSpan> Times { get; init; } = [];

    /// <summary>Messages that there were to read.</summary>
    public long? StoredCount { get; init; }

    /// <summary>Bytes of payload a second that a client gets which only counts messages.</summary>
    public double? CountedBytesPerSecond { get; init; }

    /// <summary>Messages that were not acknowledged.</summary>
    public long? FailedCount { get; init; }

    /// <summary>Messages that were acknowledged and could not be read back.</summary>
    public long? LostCount { get; init; }
}
