using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Goals;

/// <summary>One of the two measurements of a goal.</summary>
/// <param name="Subject">The system or the state that is measured, which names a baseline in the table.</param>
/// <param name="Metric">The quantity.</param>
/// <param name="Unit">The unit of the result.</param>
/// <param name="MeasureAsync">Starts servers, measures them, and removes them.</param>
internal sealed record Probe(string Subject, string Metric, string Unit, Func<CancellationToken, Task<double>> MeasureAsync) : IRatioSide
{
    public const string Rate = "msg/s";
    public const string Time = "ms";

    public string Name => $"{Subject}, {Metric}";

    public bool RunsOnce { get; init; }

    /// <summary>The system whose description the report includes, or null.</summary>
    public IBenchmarkSystem? System { get; init; }

    /// <summary>Why it cannot be measured on this machine, or null.</summary>
    public string? Obstacle { get; init; }
}
