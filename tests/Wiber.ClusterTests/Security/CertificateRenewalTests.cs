using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Wiber.Admin.Processes;
using Wiber.Admin.Security;
using Wiber.Admin.Setup;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Client.Setup;
using Wiber.Platform.Files;
using Wiber.Protocol.Processes;
using Wiber.Protocol.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>
/// Goal: the expiry of a certificate is announced, and a running node accepts a new certificate, but only a valid one. Method: one
/// node from a bundle whose certificate expires within a day, managed from an admin directory on the same machine.
/// </summary>
public sealed class CertificateRenewalTests : IAsyncLifetime
{
    private readonly string _folder = Directory.CreateTempSubdirectory("wiber-renewal-").FullName;
    private CreatedCluster _admin = null!;
    private ClusterConfig _host = null!;

    private NodeConfig Node => _host.Nodes[0];

    public async ValueTask InitializeAsync()
    {
        _admin = ClusterSetup.Create(Path.Combine(_folder, "admin", "cluster.toml"), ["127.0.0.1"], new ClusterSetupOptions());
        NodeConfig free = FreePorts.PickNodes(1)[0];
        string text = await File.ReadAllTextAsync(_admin.Config);
        await File.WriteAllTextAsync(
            _admin.Config, text.Replace("port = 9101", $"port = {free.Port}\npeer_port = {free.PeerPort}", StringComparison.Ordinal));
        await RunAsync("bundle", "--days", "1");
        var request = new InstallRequest(_admin.Bundles[0].Path) { ConfigPath = Path.Combine(_folder, "host", "cluster.toml") };
        _host = ClusterConfig.Load((await new NodeInstallation(request, _ => { }).RunAsync()).Config);
        await RunAsync("up", "--timeout", "60");
    }

    public async ValueTask DisposeAsync()
    {
        await new NodeProcess(_host, Node).KillAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Expiry_is_announced_and_renewal_needs_no_restart()
    {
        SslClientAuthenticationOptions trust = TrustedAuthority.Load(_admin.Authority).CreateClientOptions();
        using var http = new HttpClient(new SocketsHttpHandler { SslOptions = trust }) { BaseAddress = Node.ClientUri };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", ApiToken.ReadFile(_admin.Login));
        int? pid = new NodeProcess(_host, Node).GetState().Pid;
        string certificateFile = _host.CertificateFilesOf(Node).Certificate;
        string doctor = "";
        await TestCluster.WaitUntilAsync(
            async () => (doctor = (await RunAsync("doctor")).Output).Contains("is the leader", StringComparison.Ordinal), "a leader");
        Assert.Matches("(?m)^warn +Certificate +n1 +the certificate expires on", doctor);
        Assert.Matches("(?m)^ok +Ports +n1 +in use by the node", doctor);
        await WaitForLogAsync("CERTIFICATE expires on");
        await AssertExpiryAsync(http, days: 1);

        // A valid certificate of this node, but for another key.
        await RunAsync("cert");
        string tls = Path.GetDirectoryName(_admin.Authority)!;
        foreach (string pem in (string[])[await File.ReadAllTextAsync(Path.Combine(tls, "n1.pem")), "", "not PEM"])
        {
            using HttpResponseMessage response = await http.PutAsJsonAsync("/v1/certificate", new { pem });
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        }

        // A rejected token must not lead to a renewal of that local file instead.
        string unknown = Path.Combine(_folder, "unknown.token");
        DurableFile.Create(unknown, Encoding.ASCII.GetBytes(ApiToken.Create()), isSecret: true);
        Assert.Equal(1, (await RunAsync("cert", "renew", "--token-file", unknown)).ExitCode);

        JsonElement renewed = JsonDocument.Parse((await RunAsync("cert", "renew", "--days", "90", "--json")).Output).RootElement;
        Assert.Equal(JsonValueKind.Null, renewed.GetProperty("file").ValueKind);
        await AssertExpiryAsync(http, days: 90);
        using (X509Certificate2 stored = X509Certificate2.CreateFromPem(await File.ReadAllTextAsync(certificateFile)))
        {
            Assert.Equal(90, DaysUntil(stored.NotAfter));
        }

        // Another tool replaces the two files one after the other.
        File.Copy(Path.Combine(tls, "n1.pem"), certificateFile, overwrite: true);
        await WaitForLogAsync("CERTIFICATE not reloaded");
        await AssertExpiryAsync(http, days: 90);
        File.Copy(Path.Combine(tls, "n1.key"), _host.CertificateFilesOf(Node).Key, overwrite: true);
        await TestCluster.WaitUntilAsync(async () => await ReadServedDaysAsync(Node.Port) == CertificateMaker.DaysDefault, "the reload");
        await AssertExpiryAsync(http, CertificateMaker.DaysDefault);
        Assert.Equal(pid, new NodeProcess(_host, Node).GetState().Pid);
    }

    private static int DaysUntil(DateTimeOffset time) => (int)Math.Round((time - DateTimeOffset.UtcNow).TotalDays);

    private async Task AssertExpiryAsync(HttpClient http, int days)
    {
        const string Metric = "wiber_tls_certificate_expiry_timestamp_seconds ";
        string line = (await http.GetStringAsync("/metrics")).Split('\n').Single(each => each.StartsWith(Metric, StringComparison.Ordinal));
        double seconds = double.Parse(line[Metric.Length..], CultureInfo.InvariantCulture);
        Assert.Equal(days, DaysUntil(DateTimeOffset.UnixEpoch.AddSeconds(seconds)));
        Assert.Equal(days, await ReadServedDaysAsync(Node.Port));
        Assert.Equal(days, await ReadServedDaysAsync(Node.PeerPort));
    }

    private async Task<int> ReadServedDaysAsync(int port)
    {
        using var tcp = new TcpClient();
        await tcp.ConnectAsync(Node.Host, port);
        await using var tls = new SslStream(tcp.GetStream());
        SslClientAuthenticationOptions options = TrustedAuthority.Load(_admin.Authority).CreateClientOptions();
        options.TargetHost = Node.Host;
        options.AllowTlsResume = false;
        await tls.AuthenticateAsClientAsync(options);
        return DaysUntil(((X509Certificate2)tls.RemoteCertificate!).NotAfter);
    }

    private Task WaitForLogAsync(string text) => TestCluster.WaitUntilAsync(
        async () => (await File.ReadAllTextAsync(NodeFiles.ConsoleLog(Node.DataDirectory))).Contains(text, StringComparison.Ordinal), text);

    private Task<ProgramRun> RunAsync(params string[] arguments) =>
        ProgramRun.OfAsync(ProgramRun.Locate("Wiber.Tui", "wiber"), [.. arguments, "-c", _admin.Config], null, TimeSpan.FromSeconds(60));
}
