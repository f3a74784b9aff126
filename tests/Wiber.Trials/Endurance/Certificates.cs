using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Wiber.Trials.Endurance;

/// <summary>
/// Keeps the nodes on certificates that expire within minutes. <c>wiber cert renew</c> issues them for at least a day, so each
/// renewed certificate is then signed again with a shorter life, as another CA's tools would do.
/// </summary>
internal sealed class Certificates(Hosts hosts, EnduranceCluster cluster)
{
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(2);

    private DateTimeOffset _end;

    public bool AreDue => _end - DateTimeOffset.UtcNow < Life * 0.6;

    public async Task RenewAsync()
    {
        await cluster.AdminAsync("cert", "renew", "--days", "1");
        await WaitForExpiryAsync(end => end > DateTimeOffset.UtcNow.AddHours(1), "renewed");
        _end = DateTimeOffset.UtcNow + Life;
        string tls = hosts.PathOf($"{EnduranceCluster.Admin}/tls");
        using X509Certificate2 authority = X509Certificate2.CreateFromPemFile($"{tls}/ca.pem", $"{tls}/ca.key");
        foreach (string file in cluster.Members.Select(member => member.PathOf($"tls/{member.Id}.pem")))
        {
            using X509Certificate2 current = X509Certificate2.CreateFromPem(File.ReadAllText(file));
            var request = new CertificateRequest(current.SubjectName, current.PublicKey, HashAlgorithmName.SHA256);
            foreach (X509Extension extension in current.Extensions)
            {
                request.CertificateExtensions.Add(extension);
            }

            using X509Certificate2 shortened =
                request.Create(authority, current.NotBefore, _end, [1, .. RandomNumberGenerator.GetBytes(15)]);
            Hosts.ReplaceFile(file, shortened.ExportCertificatePem());
        }

        await WaitForExpiryAsync(end => end <= _end, "short-lived");
    }

    private Task WaitForExpiryAsync(Func<DateTimeOffset?, bool> isExpected, string kind) => hosts.WaitAsync(async () =>
        (await cluster.GetStatusesAsync()).All(status => isExpected(status?.CertificateExpiresAt))
            ? null
            : $"a node does not use its {kind} certificate");
}
