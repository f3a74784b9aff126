using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Wiber.Client.Security;
using Wiber.Platform.Files;
using Wiber.Platform.Security;

namespace Wiber.Admin.Security;

/// <summary>
/// Manages a simple private certificate authority (CA) in a directory: <c>ca.pem</c>, <c>ca.key</c> and the certificates that
/// it signs. Keys are ECDSA P-256 and readable only by their owner. Existing files are never overwritten.
/// </summary>
internal sealed class CertificateMaker : IDisposable
{
    /// <summary>The default validity period of a certificate, in days.</summary>
    public const int DaysDefault = 825;

    /// <summary>The validity period of the CA in days, which no certificate can exceed.</summary>
    public const int DaysMax = 3650;

    private const int SerialBytes = 16;
    private const string ServerPurpose = "1.3.6.1.5.5.7.3.1";
    private const string ClientPurpose = "1.3.6.1.5.5.7.3.2";

    /// <summary>Clocks of other machines may be behind.</summary>
    private static readonly TimeSpan Earlier = TimeSpan.FromHours(1);

    private readonly string _folder;
    private readonly X509Certificate2 _authority;

    private CertificateMaker(string folder, X509Certificate2 authority, bool isNew)
    {
        _folder = folder;
        _authority = authority;
        IsNew = isNew;
    }

    /// <summary>Gets a value indicating whether the CA was created when this instance was opened.</summary>
    public bool IsNew { get; }

    /// <summary>Gets the path of the CA certificate, which is public.</summary>
    public string AuthorityPath => AuthorityFiles.In(_folder).Certificate;

    /// <summary>Gets the path of the CA private key. Anyone who has it can impersonate a node.</summary>
    public string AuthorityKeyPath => AuthorityFiles.In(_folder).Key;

    /// <summary>Opens the CA in a directory, or creates one if there is none.</summary>
    /// <param name="folder">The directory, which is created if it does not exist.</param>
    /// <param name="cluster">The cluster name, which becomes part of the CA's name.</param>
    /// <exception cref="SecurityFileException">The CA certificate or key is missing or unusable.</exception>
    public static CertificateMaker Open(string folder, string cluster)
    {
        Directory.CreateDirectory(folder);
        (string certificate, string key) = AuthorityFiles.In(folder);
        if (!File.Exists(certificate) && !File.Exists(key))
        {
            return new CertificateMaker(folder, MakeAuthority(certificate, key, cluster), isNew: true);
        }

        if (!File.Exists(key))
        {
            throw new SecurityFileException(
                key, $"the private key for the CA certificate {certificate} is missing; restore it, or sign certificates with "
                    + "that CA's own tools");
        }

        FileRights.RequireUnreadByOthers(key);
        try
        {
            return new CertificateMaker(folder, X509Certificate2.CreateFromPemFile(certificate, key), isNew: false);
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new SecurityFileException(certificate,
                $"cannot load this file and {key} as a CA certificate and its key: {error.Message}", error);
        }
    }

    /// <summary>Issues a node certificate for the node's hosts, valid for both server and client authentication.</summary>
    /// <param name="cluster">The cluster name.</param>
    /// <param name="node">The node ID, which is also the base name of the files.</param>
    /// <param name="hosts">The host names and IP addresses of the node.</param>
    /// <param name="days">The validity period in days.</param>
    /// <returns>The paths of the certificate and key, or null if either already exists.</returns>
    public (string Certificate, string Key)? MakeNode(string cluster, string node, IEnumerable<string> hosts, int days) =>
        Make(node, hosts, NodeName.Of(cluster, node), days);

    /// <summary>Issues a certificate for a server that is not a node, such as the gateway.</summary>
    /// <inheritdoc cref="MakeNode"/>
    public (string Certificate, string Key)? MakeServer(string name, IEnumerable<string> hosts, int days) =>
        Make(name, hosts, node: null, days);

    /// <inheritdoc/>
    public void Dispose() => _authority.Dispose();

    /// <summary>Returns a new node certificate and its key in PEM format, without writing them.</summary>
    internal (string Certificate, string Key) IssueNode(string cluster, string node, IEnumerable<string> hosts, int days) =>
        Issue(node, hosts, NodeName.Of(cluster, node), days);

    /// <summary>Returns a node certificate in PEM format with the same key and names, and a new validity period.</summary>
    internal string Renew(X509Certificate2 current, int days) => Sign(
        new CertificateRequest(current.SubjectName, current.PublicKey, HashAlgorithmName.SHA256),
        current.Extensions.First(extension => extension.Oid?.Value == NodeName.AlternativeNames),
        isNode: true,
        days);

    private static (string Certificate, string Key) FilesOf(string folder, string name) =>
        (Path.Combine(folder, $"{name}.pem"), Path.Combine(folder, $"{name}.key"));

    private static X509Certificate2 MakeAuthority(string certificatePath, string keyPath, string cluster)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(NameOf("wiber authority", cluster), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        DateTimeOffset begin = DateTimeOffset.UtcNow - Earlier;
        X509Certificate2 authority = request.CreateSelfSigned(begin, begin.AddDays(DaysMax));
        Write(certificatePath, keyPath, (authority.ExportCertificatePem() + "\n", key.ExportPkcs8PrivateKeyPem() + "\n"));
        return authority;
    }

    private (string Certificate, string Key)? Make(string name, IEnumerable<string> hosts, Uri? node, int days)
    {
        (string certificatePath, string keyPath) = FilesOf(_folder, name);
        if (certificatePath.Equals(AuthorityPath, StringComparison.OrdinalIgnoreCase))
        {
            throw new SecurityFileException(
                certificatePath,
                    $"the new certificate would overwrite the CA's own certificate file; choose a name other than \"{name}\", "
                    + "or another directory");
        }

        if (File.Exists(certificatePath) || File.Exists(keyPath))
        {
            return null;
        }

        Write(certificatePath, keyPath, Issue(name, hosts, node, days));
        return (certificatePath, keyPath);
    }

    private (string Certificate, string Key) Issue(string name, IEnumerable<string> hosts, Uri? node, int days)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (string host in hosts.Distinct(StringComparer.OrdinalIgnoreCase))
        {
            if (IPAddress.TryParse(host, out IPAddress? address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        if (node is not null)
        {
            names.AddUri(node);
        }

        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(NameOf(name, null), key, HashAlgorithmName.SHA256);
        return (Sign(request, names.Build(), node is not null, days), key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    private string Sign(CertificateRequest request, X509Extension names, bool isNode, int days)
    {
        DateTimeOffset last = new(_authority.NotAfter.ToUniversalTime());
        if (last <= DateTimeOffset.UtcNow)
        {
            throw new SecurityFileException(AuthorityPath, "the CA has expired; to replace it, see docs/guides/security.md");
        }

        OidCollection purposes = isNode ? [new Oid(ServerPurpose), new Oid(ClientPurpose)] : [new Oid(ServerPurpose)];
        request.CertificateExtensions.Add(names);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(purposes, false));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            _authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));

        // A certificate must not outlive its CA.
        DateTimeOffset begin = DateTimeOffset.UtcNow - Earlier;
        DateTimeOffset end = begin.AddDays(days);
        using ECDsa key = _authority.GetECDsaPrivateKey() ?? throw new SecurityFileException(
            AuthorityKeyPath, "the CA key is not an ECDSA key; sign certificates with that CA's own tools");
        using X509Certificate2 certificate = request.Create(
            _authority.SubjectName, X509SignatureGenerator.CreateForECDsa(key), begin, end < last ? end : last, NewSerial());
        return certificate.ExportCertificatePem() + "\n";
    }

    private static X500DistinguishedName NameOf(string commonName, string? cluster)
    {
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(commonName);
        if (cluster is not null)
        {
            name.AddOrganizationName(cluster);
        }

        return name.Build();
    }

    /// <summary>A positive number whose first byte is not 0 (RFC 5280, section 4.1.2.2).</summary>
    private static byte[] NewSerial()
    {
        byte[] serial = RandomNumberGenerator.GetBytes(SerialBytes);
        serial[0] = (byte)((serial[0] & 0x7f) | 0x40);
        return serial;
    }

    private static void Write(string certificatePath, string keyPath, (string Certificate, string Key) pem)
    {
        DurableFile.Create(keyPath, Encoding.ASCII.GetBytes(pem.Key), isSecret: true);
        DurableFile.Create(certificatePath, Encoding.ASCII.GetBytes(pem.Certificate));
    }
}
