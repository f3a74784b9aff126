using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Client.Configuration;
using Wiber.ClusterTests.Hosts;
using Wiber.Testing;

namespace Wiber.ClusterTests.Proxies;

/// <summary>
/// Runs the nginx example of docs/guides/proxies.md, with only its addresses and paths replaced. The proxy has its own CA, so a
/// client that trusts it cannot bypass it.
/// </summary>
internal sealed class GuideNginx : IAsyncDisposable
{
    private static readonly string[] Hosts = ["a.example.org", "b.example.org", "c.example.org"];
    private static readonly string[] TempPaths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];

    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-nginx-").FullName;
    private readonly Process _process;

    /// <param name="cluster">The cluster.</param>
    /// <param name="gateway">The gateway's address.</param>
    /// <param name="onlyNode">The only node that gets requests; null for all.</param>
    public GuideNginx(ClusterConfig cluster, Uri gateway, string? onlyNode = null)
    {
        using (CertificateMaker maker = CertificateMaker.Open(_folder, "proxy"))
        {
            maker.MakeServer("proxy", [Uri.Host], CertificateMaker.DaysDefault);
        }

        string example = File.ReadAllText(GuideHosts.PlaceOf("ProxyGuide")).Split("```nginx")[1].Split("```")[0];
        (string Old, string New)[] replacements =
        [
            ("listen 443", $"listen {Uri.Authority}"),
            ("127.0.0.1:8080", gateway.Authority),
            ("/etc/nginx/wiber/ca.pem", cluster.Tls!.Authority),
            ("/etc/nginx/wiber", _folder),
            .. cluster.Nodes.Select((node, i) => ($"192.0.2.{i + 1}:9101", node.ClientUri.Authority)),
            .. cluster.Nodes.Where(node => onlyNode is not null && node.Id != onlyNode)
                .Select(node => ($"server {node.ClientUri.Authority}", $"server {node.ClientUri.Authority} down")),
        ];
        foreach ((string old, string replacement) in replacements)
        {
            Assert.Contains(old, example, StringComparison.Ordinal);
            example = example.Replace(old, replacement, StringComparison.Ordinal);
        }

        string paths = string.Concat(TempPaths.Select(name => $"{name}_temp_path {name}; "));
        File.WriteAllText(
            Path.Combine(_folder, "nginx.conf"),
            $"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log access.log; {paths}{example} }}");
        _process = Process.Start("nginx", ["-p", _folder, "-c", "nginx.conf", "-e", "error.log"]);
    }

    public Uri Uri { get; } = new($"https://127.0.0.1:{FreePorts.Pick(1)[0]}");

    public string Authority => Path.Combine(_folder, "ca.pem");

    public string[] AccessLog => File.ReadAllLines(Path.Combine(_folder, "access.log"));

    /// <summary>Adds the guide's host names to the certificates of a cluster that has not started yet.</summary>
    public static Task IssueCertificatesAsync(ClusterConfig cluster)
    {
        using CertificateMaker maker = CertificateMaker.Open(Path.GetDirectoryName(cluster.Tls!.Authority)!, cluster.Name);
        foreach ((NodeConfig node, string host) in cluster.Nodes.Zip(Hosts))
        {
            (string certificate, string key) = cluster.CertificateFilesOf(node);
            File.Delete(certificate);
            File.Delete(key);
            maker.MakeNode(cluster.Name, node.Id, [node.Host, host], CertificateMaker.DaysDefault);
        }

        return Task.CompletedTask;
    }

    public Task WaitUntilListeningAsync() => TestCluster.WaitUntilAsync(
        () => Task.FromResult(File.Exists(Path.Combine(_folder, "nginx.pid"))),
        "nginx to listen",
        () => File.ReadAllTextAsync(Path.Combine(_folder, "error.log")));

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
