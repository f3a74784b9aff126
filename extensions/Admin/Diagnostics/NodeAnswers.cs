using Wiber.Client;

namespace Wiber.Admin.Diagnostics;

/// <summary>Queries the status of every node of a cluster.</summary>
internal static class NodeAnswers
{
    /// <summary>Returns the status of each node that responds.</summary>
    public static async Task<IReadOnlyList<NodeStatus>> AskAsync(
        WiberClient client, ClusterStatus status, CancellationToken cancellationToken)
    {
        NodeStatus?[] answers = await Task.WhenAll(
            status.Nodes.Select(node => AskAsync(client, new Uri(node.Url), cancellationToken))).ConfigureAwait(false);
        return answers.OfType<NodeStatus>().ToArray();
    }

    private static async Task<NodeStatus?> AskAsync(WiberClient client, Uri node, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetStatusOfAnyClusterAsync(node, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            // The checks report a node that is missing from the result.
            return null;
        }
    }
}
