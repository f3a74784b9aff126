namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Another build of the node with this build's client, so that one run shows the difference as a ratio.</summary>
internal sealed class WiberBuildSystem(string name, string pathVariable, string nodes, string[] workloads) : IBenchmarkSystem
{
    public static readonly WiberBuildSystem Baseline = new(
        SystemNames.WiberBaseline, "WIBER_BASELINE_NODE", "the nodes of another build", ["A", "B", "C", "D", "E", "F", "H", "J"]);

    public static readonly WiberBuildSystem Trimmed = new(
        SystemNames.WiberTrimmed,
        "WIBER_TRIMMED_NODE",
        "the trimmed ReadyToRun nodes that Windows users get, built for this system",
        ["A", "B", "C", "D", "E", "F", "J"])
    {
        JitTime = TimeSpan.FromSeconds(10),
    };

    private readonly string? _program = Environment.GetEnvironmentVariable(pathVariable);

    public string Name => name;

    public TimeSpan JitTime { get; private init; }

    public string Description => $"the same as wiber, with {nodes} (`{pathVariable}`)"
        + (JitTime > TimeSpan.Zero ? $". They get {JitTime.TotalSeconds:0} s more warm-up for the JIT compiler" : "");

    private WiberSystem Nodes => new(WiberWay.Client, Path.GetFullPath(_program!));

    public bool Measures(string workload) => workloads.Contains(workload);

    public string? FindObstacle() => File.Exists(_program) ? null : $"{pathVariable} does not name a node executable";

    public void Prepare(string folder) => Nodes.Prepare(folder);

    public Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken) =>
        Nodes.StartAsync(folder, cancellationToken);
}
