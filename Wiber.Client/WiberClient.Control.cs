using Wiber.Client.Configuration;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>Asks a node to stop or restart. The node responds before it does so.</summary>
    /// <param name="node">The node.</param>
    /// <param name="action">The last segment of the path, with its query.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    internal async Task ControlAsync(NodeConfig node, string action, CancellationToken cancellationToken) =>
        await SendToNodeAsync(node, Change(HttpMethod.Post, PathOf(node, action), default), cancellationToken)
            .ConfigureAwait(false);

    /// <summary>Returns the error of a node's <c>/readyz</c>, or null if the node is ready.</summary>
    internal async Task<WiberApiException?> CheckReadyAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        ApiRequest request = Get("/readyz", TimeSpan.Zero) with { AttemptTimeout = CommandTimeout };
        Attempt attempt = await _sender.TryAsync(request, node.ClientUri, cancellationToken).ConfigureAwait(false);
        return attempt.Error;
    }

    /// <inheritdoc cref="Transport.Policy.LinkTable.FindEntryMember"/>
    internal string? FindEntryMember(NodeConfig node) => WithLinks(links => links.FindEntryMember(node.ClientUri));

    internal async Task<HttpResponseMessage> OpenLogAsync(NodeConfig node, string query, CancellationToken cancellationToken)
    {
        ApiRequest request = Get(PathOf(node, $"log?{query}"), TimeSpan.Zero) with { LeavesBody = true };
        Attempt attempt = await SendToNodeAsync(node, request, cancellationToken).ConfigureAwait(false);
        return attempt.Response!;
    }

    private static string PathOf(NodeConfig node, string action) => $"/v1/nodes/{PathSegment(node.Id, "node")}/{action}";

    private async Task<Attempt> SendToNodeAsync(NodeConfig node, ApiRequest request, CancellationToken cancellationToken)
    {
        Attempt attempt = await _sender.TryAsync(request, node.ClientUri, cancellationToken).ConfigureAwait(false);
        return attempt.Outcome == AttemptOutcome.Answered ? attempt : throw attempt.Error ?? NotOfThisApi(null);
    }
}
