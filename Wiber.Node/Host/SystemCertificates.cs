using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Wiber.Client.Configuration;

namespace Wiber.Node.Host;

/// <summary>
/// A node trusts only its cluster's CAs. On Linux, .NET still parses all of the system's CAs before it builds the first chain, which
/// takes longer than the rest of a native node's startup.
/// </summary>
internal static partial class SystemCertificates
{
    /// <summary>Points OpenSSL to an empty store. Must be called before the node starts its threads.</summary>
    public static void HideIfUnused(ClusterConfig cluster, NodeConfig node)
    {
        // Instrumentation that is loaded into a portable node may export to a public server.
        if (OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("DOTNET_STARTUP_HOOKS") is null
            && cluster.Tls is { } tls && IsIssuedByRoot(cluster.CertificateFilesOf(node).Certificate, tls.Authority))
        {
            _ = SetVariable("SSL_CERT_FILE", "/dev/null", overwrite: 1);
            _ = SetVariable("SSL_CERT_DIR", "/dev/null", overwrite: 1);
        }
    }

    /// <summary>Otherwise the chain has an intermediate CA, which may exist only in the system's store.</summary>
    private static bool IsIssuedByRoot(string certificatePath, string authorityPath)
    {
        try
        {
            using X509Certificate2 certificate = X509Certificate2.CreateFromPem(File.ReadAllText(certificatePath));
            var authorities = new X509Certificate2Collection();
            authorities.ImportFromPemFile(authorityPath);
            return authorities.Any(each => each.Subject == certificate.Issuer && each.Subject == each.Issuer);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or CryptographicException)
        {
            // The start reports unusable files.
            return false;
        }
    }

    /// <summary><see cref="Environment.SetEnvironmentVariable(string, string)"/> does not reach native libraries.</summary>
    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrite);
}
