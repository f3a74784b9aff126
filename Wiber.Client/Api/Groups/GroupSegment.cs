using System.Text;

namespace Wiber.Client.Api.Groups;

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
            ? Prefix + Convert.ToBase64String(Encoding.UTF8.GetBytes(name)).TrimEnd('=').Replace('+', '-').Replace('/', '_')
            : Uri.EscapeDataString(name);
    }

    /// <summary>
    /// Returns the group name for an ASP.NET Core route value, in which only slashes are still percent-encoded.
    /// </summary>
    public static string Decode(string routeValue)
    {
        ArgumentNullException.ThrowIfNull(routeValue);
        return (routeValue is [Prefix, ..] ? TryDecodeBase64(routeValue[1..]) : null)
            ?? routeValue.Replace("%2F", "/", StringComparison.OrdinalIgnoreCase);
    }

    private static string? TryDecodeBase64(string text)
    {
        try
        {
            string padded = text.Replace('-', '+').Replace('_', '/').PadRight((text.Length + 3) / 4 * 4, '=');
            return Encoding.UTF8.GetString(Convert.FromBase64String(padded));
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
