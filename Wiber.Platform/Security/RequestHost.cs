using System.Globalization;
using System.Net;
using Wiber.Client.Configuration;

namespace Wiber.Platform.Security;

/// <summary>
/// Validates the Host header to prevent DNS rebinding, in which a web page points its own host name at this machine to gain the
/// server's origin. It applies when nothing else distinguishes such a page from the user.
/// </summary>
internal static class RequestHost
{
    private const string Local = "localhost";

    /// <summary>
    /// Returns why a Host header is invalid, or null. Kestrel does not validate Punycode, and ASP.NET Core throws when it decodes an
    /// invalid name.
    /// </summary>
    /// <param name="header">The header as it was received.</param>
    public static string? FindProblem(string? header)
    {
        if (header is null || !header.Contains("xn--", StringComparison.Ordinal))
        {
            return null;
        }

        try
        {
            _ = new IdnMapping().GetUnicode(header.Split(':')[0]);
            return null;
        }
        catch (ArgumentException)
        {
            return $"the Host header \"{header}\" is not valid Punycode";
        }
    }

    /// <summary>
    /// Determines whether a host name is allowed: <c>localhost</c>, an IP address or a name without a dot, none of which can be
    /// rebound from the internet; a host in cluster.toml or <see cref="SecurityOptions.AllowedHosts"/>; or an empty name, which
    /// browsers never send.
    /// </summary>
    /// <param name="host">The Host header, without its port.</param>
    /// <param name="cluster">The cluster configuration.</param>
    public static bool IsAllowed(string host, ClusterConfig cluster)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(cluster);
        if (!host.Contains('.', StringComparison.Ordinal) || IPAddress.TryParse(host.Trim('[', ']'), out _))
        {
            return true;
        }

        // With a dot at its end a name is the same name.
        string name = host.TrimEnd('.');
        return name.Equals(Local, StringComparison.OrdinalIgnoreCase)
            || name.EndsWith("." + Local, StringComparison.OrdinalIgnoreCase)
            || cluster.Nodes.Select(node => node.Host).Concat(cluster.Security.AllowedHosts)
                .Any(known => name.Equals(known.TrimEnd('.'), StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns the error message for a rejected host name, including the remedy.</summary>
    /// <param name="host">The host name.</param>
    public static string Refusal(string host) =>
        $"the host name \"{host}\" is not allowed for this cluster (DNS rebinding protection); if it is yours, such as the name "
            + $"of a proxy, add allowed_hosts = [\"{host}\"] under [security] in cluster.toml";
}
