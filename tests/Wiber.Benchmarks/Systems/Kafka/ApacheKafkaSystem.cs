using Wiber.Admin.Processes;

namespace Wiber.Benchmarks.Systems.Kafka;

/// <summary>Apache Kafka: three servers that are brokers and controllers, and a topic with three replicas.</summary>
internal sealed class ApacheKafkaSystem : IBenchmarkSystem
{
    /// <summary>Environment variable that names the folder of a distribution, with <c>bin</c> and <c>libs</c>.</summary>
    public const string PathVariable = "KAFKA_HOME";

    private readonly string _home = Environment.GetEnvironmentVariable(PathVariable) ?? "";

    public string Name => SystemNames.Kafka;

    public string Description => $"Apache Kafka {FindVersion()}, three brokers with 1 GB heaps, three replicas, at least two in sync. "
        + "Acknowledged when in memory; the operating system decides when to write. Same client as `wiber-kafka`. "
        + "F includes formatting the data folders";

    public string? FindObstacle() =>
        !File.Exists(ApacheKafkaCluster.Script(_home, "kafka-server-start")) ? $"{PathVariable} names no folder with Apache Kafka"
        : Environment.GetEnvironmentVariable("JAVA_HOME") is null && ServerProcess.Find("java") is null ? "java is not installed"
        : null;

    public async Task<IBenchmarkCluster> StartAsync(string folder, CancellationToken cancellationToken)
    {
        var cluster = new ApacheKafkaCluster(_home, folder, FreePorts.Pick(ApacheKafkaCluster.ServerCount * 2));
        try
        {
            await cluster.FormatAsync(cancellationToken);
            await cluster.ReviveAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>The version that the name of the server's own library has.</summary>
    private string? FindVersion() => Directory.EnumerateFiles(Path.Combine(_home, "libs"), "kafka-server-common-*.jar")
        .Select(file => Path.GetFileNameWithoutExtension(file).Split('-')[^1])
        .FirstOrDefault();
}
