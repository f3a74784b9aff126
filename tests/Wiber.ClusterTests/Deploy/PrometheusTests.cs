using System.Diagnostics;
using System.Text.RegularExpressions;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.ClusterTests.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests.Deploy;

/// <summary>Prometheus scrapes a cluster from <c>wiber setup</c> as the observability guide describes. Only addresses and paths differ.</summary>
public sealed class PrometheusTests : IAsyncLifetime
{
    private static readonly string[] Hosts = ["127.0.59.1", "127.0.59.2", "127.0.59.3"];
    private static readonly string Guide = File.ReadAllText(DeployFiles.PathOf("../docs/guides/observability.md")).Split("## Metrics")[1];

    private readonly TemporaryFolder _folder = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (ClusterConfig config in Hosts.Select(ConfigOf).Where(File.Exists).Select(path => ClusterConfig.Load(path)))
        {
            await Task.WhenAll(config.Nodes.Select(node => new NodeProcess(config, node).KillAsync()));
        }

        _folder.Dispose();
    }

    [ProgramFact("prometheus")]
    public async Task The_documented_configuration_scrapes_every_node()
    {
        int[] ports = FreePorts.Pick(2);
        string scrape = BlockOf("yaml").Replace("/etc/prometheus", _folder.Path, StringComparison.Ordinal);
        await RunAsync($"wiber setup {string.Join(' ', Hosts)} --port {ports[0]}; cp tls/ca.pem .");
        foreach ((int index, string host) in Hosts.Index())
        {
            await RunAsync($"wiber install bundles/n{index + 1}.wiberbundle --config '{ConfigOf(host)}'");
            scrape = scrape.Replace($"{"abc"[index]}.example.org:9101", $"{host}:{ports[0]}", StringComparison.Ordinal);
        }

        Assert.DoesNotContain("example.org", scrape, StringComparison.Ordinal);
        await RunAsync($"wiber up; wiber send ready x; {BlockOf("sh")}");
        File.WriteAllText(Path.Combine(_folder.Path, "prometheus.yml"), $"global: {{scrape_interval: 3s}}\n{scrape}");
        using Process prometheus = Process.Start(new ProcessStartInfo(
            "prometheus",
            ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", $"--web.listen-address=127.0.0.1:{ports[1]}", "--log.level=error"])
        {
            WorkingDirectory = _folder.Path,
        })!;
        try
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://127.0.0.1:{ports[1]}") };
            await TestCluster.WaitUntilAsync(
                async () => (await GetAsync(http, "label/node/values?match[]=wiber_build_info")).Contains("""["n1","n2","n3"]""", StringComparison.Ordinal),
                "the metrics of all nodes",
                () => GetAsync(http, "targets"));
        }
        finally
        {
            prometheus.Kill();
            await prometheus.WaitForExitAsync();
        }
    }

    private static string BlockOf(string language) => Regex.Match(Guide, $"```{language}\n(.*?)```", RegexOptions.Singleline).Groups[1].Value;

    private static async Task<string> GetAsync(HttpClient http, string path)
    {
        try
        {
            return await http.GetStringAsync($"/api/v1/{path}");
        }
        catch (HttpRequestException error)
        {
            return error.Message;
        }
    }

    private string ConfigOf(string host) => Path.Combine(_folder.Path, host, ClusterConfig.DefaultFileName);

    private async Task RunAsync(string code)
    {
        ProgramRun run = await ProgramRun.OfAsync(
            "sh",
            ["-ec", $"wiber() {{ \"$0\" \"$@\" --timeout 60; }}; cd \"$1\"; {code}", ProgramRun.Locate("Wiber.Tui", "wiber"), _folder.Path],
            null,
            TimeSpan.FromMinutes(3));
        Assert.True(run.ExitCode == 0, $"{code}: {run.Output}{run.Errors}");
    }
}
