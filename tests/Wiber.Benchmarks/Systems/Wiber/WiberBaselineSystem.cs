namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Another build of the node with this build's client, so that one run shows a regression as a ratio.</summary>
internal sealed class WiberBaselineSystem : IBenchmarkSystem
{
    private const string PathVariable = "WIBER_BASELINE_NODE";

    private readonly string? _program = Environment.GetEnvironmentVariable(PathVariable);

    public string Name => SystemNames.WiberBaseline;

    public string Description => $"the same as wiber, with the nodes that `{PathVariable}` names";

    public bool Measures(string workload) => workload is "A" or "B" or "C" or "D" or "E" or "F";

    public string? FindObstacle() => File.Exists(_program) ? null : $"{PathVariable} does not name a node executable";

    public Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken) =>
        new WiberSystem(WiberWay.Client, Path.GetFullPath(_program!)).StartAsync(folder, cancellationToken);
}
