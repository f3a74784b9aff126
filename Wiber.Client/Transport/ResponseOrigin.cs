using System.Net.Http.Headers;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Transport;

/// <summary>The response headers that describe the cluster and the node; see <see cref="RouteHeaders"/>.</summary>
internal sealed record ResponseOrigin(
    string? ClusterId = null,
    string? Node = null,
    string? ForwardedBy = null,
    string? Members = null,
    string? Unreachable = null,
    string? Progress = null,
    bool IsStalled = false,
    bool AppliesAllRules = false)
{
    public static ResponseOrigin Read(HttpResponseHeaders headers)
    {
        string? Find(string name) => headers.NonValidated.TryGetValues(name, out HeaderStringValues values) ? values.ToString() : null;

        return new ResponseOrigin(
            Find(RouteHeaders.ClusterId) is { } id and not RouteHeaders.UnknownId ? id : null,
            Find(RouteHeaders.Node),
            Find(RouteHeaders.ForwardedBy),
            Find(RouteHeaders.Members),
            Find(RouteHeaders.Unreachable),
            Find(WiberHeaders.Progress),
            Find(WiberHeaders.Stalled) is not null,
            Find(WiberHeaders.AllRules) is not null);
    }
}
