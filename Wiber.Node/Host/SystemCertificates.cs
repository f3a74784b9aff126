using System.Runtime.InteropServices;

namespace Wiber.Node.Host;

/// <summary>
/// A node trusts only its cluster's CAs. On Linux, .NET still parses all of the system's CAs before it builds the first chain, which
/// takes longer than the rest of a native node's startup.
/// </summary>
internal static partial class SystemCertificates
{
    /// <summary>Points OpenSSL to an empty store. Must be called before the node starts its threads.</summary>
    public static void Hide()
    {
        // Instrumentation that is loaded into a portable node may export to a public server.
        if (OperatingSystem.IsLinux() && Environment.GetEnvironmentVariable("DOTNET_STARTUP_HOOKS") is null)
        {
            _ = SetVariable("SSL_CERT_FILE", "/dev/null", overwrite: 1);
            _ = SetVariable("SSL_CERT_DIR", "/dev/null", overwrite: 1);
        }
    }

    /// <summary><see cref="Environment.SetEnvironmentVariable(string, string)"/> does not reach native libraries.</summary>
    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetVariable(string name, string value, int overwrite);
}
