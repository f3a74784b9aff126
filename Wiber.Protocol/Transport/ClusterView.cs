using System.Globalization;

namespace Wiber.Protocol.Transport;

/// <summary>A cluster as its nodes describe it in their response headers.</summary>
/// <param name="Id">The cluster's name and the id of its history, separated by a slash.</param>
/// <param name="Index">The log index of the membership.</param>
/// <param name="Members">The members and their advertised addresses.</param>
internal sealed record ClusterView(string Id, long Index, IReadOnlyList<(string Id, Uri Address)> Members)
{
    private const int MembersMax = 64;

    /// <summary>Parses <see cref="RouteHeaders.Members"/>. Returns null if it is invalid.</summary>
    public static ClusterView? Parse(string id, string members)
    {
        if (members.Split(' ') is not [var first, .. { Length: > 0 and <= MembersMax } entries]
            || !long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out long index))
        {
            return null;
        }

        List<(string, Uri)> parsed = [];
        foreach (string entry in entries)
        {
            if (entry.Split('=') is not [var node, var url] || !Uri.TryCreate(url, UriKind.Absolute, out Uri? address)
                || address is not { Scheme: "http" or "https", PathAndQuery: "/" })
            {
                return null;
            }

            parsed.Add((node, address));
        }

        return new ClusterView(id, index, parsed);
    }

    public static bool HaveSameName(string id, string other) => id.Split('/')[0] == other.Split('/')[0];
}
