using System.Buffers.Text;
using System.Text;

namespace Wiber.Protocol.Api.Groups;

/// <summary>
/// Converts between the name of a consumer group and its segment in a URL path. A name is percent-encoded, unless redirects and
/// proxies would change it: a name that contains '%', starts with '~', or is "." or ".." is written as '~' and its base64url.
/// </summary>
internal static class GroupSegment
{
    private const char Prefix = '~';

    /// <summary>Returns the path segment for a group name.</summary>
    public static string Encode(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return name is "." or ".." or [Prefix, ..] || name.Contains('%', StringComparison.Ordinal)
            ? Prefix + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(name))
            : Uri.EscapeDataString(name);
    }

    /// <summary>
    /// Returns the group name for an ASP.NET Core route value, in which only slashes are still percent-encoded.
    /// </summary>
    public static string Decode(string routeValue)
    {
        ArgumentNullException.ThrowIfNull(routeValue);
        return routeValue is [Prefix, .. var encoded] && Base64Url.IsValid(encoded)
            ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(encoded))
            : routeValue.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);
    }
}
