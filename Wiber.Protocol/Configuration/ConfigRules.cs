using System.Globalization;
using System.Net;
using Wiber.Client.Configuration;

namespace Wiber.Protocol.Configuration;

/// <summary>What a node's host may be: a name or address that others can connect to.</summary>
internal static class HostRule
{
    public static void Check(ConfigSection section, string key, string value)
    {
        if (FindProblem(value) is { } problem)
        {
            throw section.Error(key, IPAddress.TryParse(value, out _) ? $"{problem}, and set listen = \"{value}\"" : problem);
        }
    }

    /// <summary>What is wrong with a host; null if nothing is.</summary>
    public static string? FindProblem(string value)
    {
        if (Uri.CheckHostName(value) is UriHostNameType.Unknown or UriHostNameType.Basic)
        {
            return "must be a host name or an IP address, without a port";
        }

        bool isWildcard = IPAddress.TryParse(value, out IPAddress? address)
            && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));
        return isWildcard
            ? $"{value} is a wildcard address, which clients and peers cannot connect to; specify the address that they use"
            : null;
    }

    /// <summary>
    /// Returns why a listen address is invalid, or null. A bare number is rejected: it parses as an address, but is meant as a
    /// port.
    /// </summary>
    public static string? FindListenProblem(string? value) =>
        value is null || (IPAddress.TryParse(value, out _) && !value.StartsWith('[') && value.Any(c => c is '.' or ':'))
            ? null
            : "must be an IP address without a port, such as 0.0.0.0 for all IPv4 addresses";
}

/// <summary>A host with a port, or without one, in a single string.</summary>
internal static class HostAndPort
{
    /// <summary>
    /// Takes apart <c>host</c>, <c>host:port</c>, <c>[IPv6 address]:port</c> or an IPv6 address alone. What the host may be is for
    /// <see cref="HostRule"/>.
    /// </summary>
    /// <returns>False if what stands where the port does is none.</returns>
    public static bool TrySplit(string text, out string host, out int? port)
    {
        host = text;
        port = null;
        int colon = text.LastIndexOf(':');
        bool isBracketed = text.StartsWith('[');
        if (colon >= 0 && (isBracketed ? text[colon - 1] == ']' : text.IndexOf(':', StringComparison.Ordinal) == colon))
        {
            host = text[..colon];
            if (!ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort number)
                || number == 0)
            {
                return false;
            }

            port = number;
        }

        host = isBracketed && host.EndsWith(']') ? host[1..^1] : host;
        return true;
    }

    public static string Join(string host, int port) => host.Contains(':', StringComparison.Ordinal)
        ? string.Create(CultureInfo.InvariantCulture, $"[{host}]:{port}")
        : string.Create(CultureInfo.InvariantCulture, $"{host}:{port}");
}

/// <summary>What node ids and cluster names look like, so that they serve as file names and in URLs everywhere.</summary>
internal static class IdentityRule
{
    private const int LengthMax = 64;

    public static void Check(ConfigSection section, string key, string value)
    {
        if (FindProblem(value) is { } problem)
        {
            throw section.Error(key, problem);
        }
    }

    /// <summary>What is wrong with an id; null if nothing is.</summary>
    public static string? FindProblem(string value) => FindProblem(value, LengthMax, "_ -");

    /// <summary>The same for a token name. It is also a Kafka principal, which is often an email address.</summary>
    public static string? FindTokenProblem(string value, int lengthMax = LengthMax) => FindProblem(value, lengthMax, "_ - . @");

    private static string? FindProblem(string value, int lengthMax, string symbols)
    {
        bool valid = value.Length > 0 && value.Length <= lengthMax
            && char.IsAsciiLetterOrDigit(value[0])
            && value.All(c => char.IsAsciiLetterOrDigit(c) || (c != ' ' && symbols.Contains(c, StringComparison.Ordinal)));
        return valid ? null : $"must be 1 to {lengthMax} characters from A-Z a-z 0-9 {symbols} and begin with a letter or digit";
    }
}

/// <summary>The addresses of all nodes, each of which may be used once.</summary>
internal sealed class AddressBook
{
    private readonly Dictionary<(string Host, int Port), (string Use, string Origin)> _uses = [];

    /// <summary>Takes an address for a use.</summary>
    /// <exception cref="ClusterConfigException">It is taken.</exception>
    public void Add(ConfigSection section, string key, string host, int port, string use)
    {
        if (!_uses.TryAdd((Normalize(host), port), (use, section.OriginOf(key))))
        {
            (string otherUse, string otherOrigin) = _uses[(Normalize(host), port)];
            throw section.Error(key, $"cannot use {host}:{port} as {use}: it is already {otherUse} ({otherOrigin})");
        }
    }

    private static string Normalize(string host)
    {
        string lower = host.ToLowerInvariant();
        if (lower == "localhost")
        {
            return IPAddress.Loopback.ToString();
        }

        return IPAddress.TryParse(lower, out IPAddress? address) ? address.ToString() : lower;
    }
}
