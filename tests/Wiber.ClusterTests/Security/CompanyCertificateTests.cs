using System.Net;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Platform.Security;
using Wiber.Testing;

namespace Wiber.ClusterTests.Security;

/// <summary>Nodes with certificates from an intermediate CA. Each names a URL of its issuer, where a listener never responds.</summary>
public sealed class CompanyCertificateTests : IDisposable
{
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly TemporaryFolder _folder = new();
    private readonly TcpListener _issuerServer = new(IPAddress.Loopback, 0);
    private string? _expiringName;

    public CompanyCertificateTests() => _issuerServer.Start();

    public void Dispose()
    {
        _issuerServer.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_cluster_forms_without_downloading_an_issuer()
    {
        ClusterConfig config = Configure();
        NodeProcess[] nodes = [.. config.Nodes.Select(node => new NodeProcess(config, node))];
        try
        {
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
            Assert.False(_issuerServer.Pending());
            using var client = new WiberClient(config, new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) });

            await client.PublishAsync("t", OutgoingMessage.Text("x"));

            Assert.False(_issuerServer.Pending());
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        }
    }

    [LinuxFact("only OpenSSL reads SSL_CERT_FILE")]
    [SupportedOSPlatform("linux")]
    public async Task An_intermediate_certificate_is_found_in_the_store_of_the_system()
    {
        ClusterConfig config = Configure();
        (string store, string program) = (Path.Combine(_folder.Path, "system.pem"), Path.Combine(_folder.Path, "node.sh"));
        foreach (string file in config.Nodes.Select(node => config.CertificateFilesOf(node).Certificate))
        {
            var chain = new X509Certificate2Collection();
            chain.ImportFromPemFile(file);
            await File.WriteAllTextAsync(file, chain[0].ExportCertificatePem());
            await File.WriteAllTextAsync(store, chain[1].ExportCertificatePem());
        }

        ShellScript.Write(program, $"SSL_CERT_FILE='{store}' exec '{NodeExecutable.Locate()}' \"$@\"");
        NodeProcess[] nodes = [.. config.Nodes.Select(node => new NodeProcess(config, node, new() { ExecutablePath = program }))];
        try
        {
            await Task.WhenAll(nodes.Select(node => node.StartAsync()));
            using var client = new WiberClient(config, new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) });

            Assert.Equal(0, (await client.PublishAsync("t", OutgoingMessage.Text("x"))).Offset);
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        }
    }

    [Theory]
    [InlineData("root")]
    [InlineData("issuer")]
    public async Task A_CA_that_expires_first_is_reported(string name)
    {
        _expiringName = name;
        ClusterConfig config = Configure();
        string file = config.CertificateFilesOf(config.Nodes[0]).Certificate;
        var chain = new X509Certificate2Collection();
        chain.ImportFromPemFile(file);
        await File.WriteAllTextAsync(file, chain[0].ExportCertificatePem());
        await File.AppendAllTextAsync(config.Tls!.Authority, "\n" + chain[1].ExportCertificatePem());
        var node = new NodeProcess(config, config.Nodes[0]);
        try
        {
            await node.StartAsync();

            ProgramRun doctor = await ProgramRun.OfAsync(
                ProgramRun.Locate("Wiber.Tui", "wiber"), ["doctor", "--config", config.FilePath], null, TimeSpan.FromMinutes(1));

            Assert.Matches($"the CA certificate CN={name} \\w+ expires on", doctor.Output);
            Assert.Contains("the certificate expires on", doctor.Output, StringComparison.Ordinal);
        }
        finally
        {
            await node.KillAsync();
        }
    }

    [Fact]
    public async Task A_certificate_only_for_clients_is_rejected()
    {
        ClusterConfig config = Configure(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.2")], critical: false));

        ProgramRun run = await ProgramRun.OfAsync(
            NodeExecutable.Locate(), ["--id", "n1", "--config", config.FilePath], null, TimeSpan.FromMinutes(1));

        Assert.Equal(2, run.ExitCode);
        Assert.Contains("must include serverAuth", run.Errors, StringComparison.Ordinal);
    }

    private ClusterConfig Configure(params X509Extension[] extensions)
    {
        string path = Path.Combine(_folder.Path, ClusterConfig.DefaultFileName);
        new ClusterConfig("company", path, "data", new RaftOptions(), FreePorts.PickNodes(2)).Save();
        File.AppendAllText(path, "\n[tls]\nca = \"ca.pem\"\n");
        ClusterConfig config = ClusterConfig.Load(path);
        using X509Certificate2 root = Issue("root", null, X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 issuer = Issue("issuer", root, X509BasicConstraintsExtension.CreateForCertificateAuthority());
        File.WriteAllText(config.Tls!.Authority, root.ExportCertificatePem());
        foreach (NodeConfig node in config.Nodes)
        {
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(IPAddress.Loopback);
            names.AddUri(NodeName.Of(config.Name, node.Id));
            using X509Certificate2 certificate = Issue(node.Id, issuer, [names.Build(), .. extensions]);
            (string certificateFile, string keyFile) = config.CertificateFilesOf(node);
            File.WriteAllLines(certificateFile, [certificate.ExportCertificatePem(), issuer.ExportCertificatePem()]);
            File.WriteAllText(keyFile, certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(keyFile, UnixFileMode.UserRead);
            }
        }

        return config;
    }

    private X509Certificate2 Issue(string name, X509Certificate2? issuer, params X509Extension[] extensions)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name} {Guid.NewGuid():N}", key, HashAlgorithmName.SHA256);
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        DateTimeOffset expiry = _now.AddDays(name == _expiringName ? 2 : 90);
        if (issuer is null)
        {
            return request.CreateSelfSigned(_now.AddDays(-1), expiry);
        }

        request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension(null, [$"http://{_issuerServer.LocalEndpoint}/ca.crt"]));
        using X509Certificate2 signed = request.Create(
            issuer.SubjectName, X509SignatureGenerator.CreateForECDsa(issuer.GetECDsaPrivateKey()!), _now.AddDays(-1), expiry, RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }
}
