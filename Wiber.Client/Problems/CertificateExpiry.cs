using System.Globalization;
using Wiber.Client.Diagnostics;
using Wiber.Protocol.Security;

namespace Wiber.Client.Problems;

/// <summary>Rates the expiry time of a certificate.</summary>
internal static class CertificateExpiry
{
    public static ClusterFinding Check(string target, string name, DateTimeOffset expiresAt, string action)
    {
        TimeSpan left = expiresAt - DateTimeOffset.UtcNow;
        string time = expiresAt.UtcDateTime.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture);
        return left <= TimeSpan.Zero ? ClusterFinding.Error("Certificate", target, $"{name} expired on {time}", action)
            : left < TrustedAuthority.RenewalPeriod ? ClusterFinding.Warning("Certificate", target, $"{name} expires on {time}", action)
            : ClusterFinding.Ok("Certificate", target, $"{name} is valid until {time}");
    }
}
