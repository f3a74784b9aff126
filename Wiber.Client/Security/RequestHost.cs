using System.Globalization;
using System.Net;
using Wiber.Client.Configuration;

namespace Wiber.Client.Security;

/// <summary>
/// Which names servers of a cluster answer to where nothing else tells a web page from its reader. A page of the internet may point
/// a name of its own at this machine (DNS rebinding) and would then be of the same origin as the server; its name in the header
/// Host gives it away.
/// </summary>
public static class RequestHost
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
    /// Whether a request may name a server so: <c>localhost</c>, an address or a name without a dot, for nobody on the internet has
    /// those to point elsewhere; a host of cluster.toml, or one of <see cref="SecurityOptions.AllowedHosts"/>; or not at all, as no
    /// browser does.
    /// </summary>
    /// <param name="host">The header's host, without its port.</param>
    /// <param name="cluster">The cluster.</param>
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

    /// <summary>What is said to who used another name, with the way out.</summary>
    /// <param name="host">The name.</param>
    public static string Refusal(string host) =>
        $"\"{host}\" is not known as a name of this cluster, and a web page may have pointed it here; if it is yours, as that of a "
        + $"proxy may be, write allowed_hosts = [\"{host}\"] into [security] of cluster.toml";
}
