using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Jobs;

/// <summary>BullMQ on one Redis server with <c>appendfsync always</c>. Its callers and worker are one Node.js process.</summary>
internal sealed class BullMqSystem() : JobSystem("bullmq")
{
    private const string Script = "bullmq.cjs";

    private readonly string? _redis = ServerProcess.Find("redis-server");
    private readonly string? _node = ServerProcess.Find("node");
    private readonly string _modules = Path.Combine(Environment.GetEnvironmentVariable("BULLMQ_HOME") ?? ".", "node_modules");

    public override string? FindObstacle() =>
        _redis is null || _node is null ? "redis-server or node is not on the PATH"
        : !Directory.Exists(Path.Combine(_modules, "bullmq")) ? "BULLMQ_HOME does not name a folder with node_modules/bullmq"
        : null;

    public override async Task<Dictionary<string, double>> MeasureAsync(string folder, int jobs, CancellationToken cancellationToken)
    {
        string script = Path.Combine(folder, Script);
        await using (Stream source = typeof(BullMqSystem).Assembly.GetManifestResourceStream(Script)!, target = File.Create(script))
        {
            await source.CopyToAsync(target, cancellationToken);
        }

        int port = FreePorts.Pick(1)[0];
        using var server = ServerProcess.Start(
            _redis!,
            ["--bind", "127.0.0.1", "--port", $"{port}", "--dir", folder, "--appendonly", "yes", "--appendfsync", "always", "--save", ""],
            Path.Combine(folder, "redis.log"));
        await Deadline.WaitForPortAsync(port, "Redis", cancellationToken);
        double idle = await ReadIdleMemoryAsync([server.Pid], cancellationToken);
        string output = await ServerProcess.RunAsync(
            _node!,
            [script, $"{port}", $"{jobs}", $"{JobLoad.Parallel}"],
            cancellationToken,
            new Dictionary<string, string> { ["NODE_PATH"] = Path.GetFullPath(_modules) });
        Dictionary<string, double> figures = JsonSerializer.Deserialize<Dictionary<string, double>>(output)!;
        figures[IdleMemory] = idle;
        return figures;
    }
}
