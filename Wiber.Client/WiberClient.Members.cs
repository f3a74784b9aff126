using System.Text.Json;
using Wiber.Client.Transport;

namespace Wiber.Client;

public sealed partial class WiberClient
{
    /// <summary>
    /// How long a node may take to commit a change, before it says that the outcome is not known. To ask another one sooner would
    /// only find the change under way.
    /// </summary>
    private static readonly TimeSpan CommitTime = TimeSpan.FromSeconds(5);

    /// <summary>Gets the cluster membership from any node, preferably the leader.</summary>
    /// <exception cref="WiberApiException">No node responded in time.</exception>
    public async Task<MemberList> GetMembersAsync(CancellationToken cancellationToken = default)
    {
        byte[] answer = await _sender.SendAsync(Get("/v1/nodes", TimeSpan.Zero), cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.MemberList);
    }

    /// <summary>
    /// Adds a node to the cluster, and completes when the change is committed. The node then replicates the log and becomes a
    /// voter once it has caught up; <see cref="GetMembersAsync"/> shows its progress. Adding an existing member has no effect.
    /// </summary>
    /// <param name="node">The node, which must be running.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The node might still be added.</param>
    /// <returns>The membership, including the new node.</returns>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<MemberList> AddNodeAsync(NewNode node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        return ChangeMembersAsync(
            HttpMethod.Post,
            "/v1/nodes",
            JsonSerializer.SerializeToUtf8Bytes(node, WiberJsonContext.Default.NewNode),
            cancellationToken);
    }

    /// <summary>
    /// Removes a node from the cluster, and completes when the change is committed. A leader transfers leadership first. The
    /// node's process keeps running, outside the cluster.
    /// </summary>
    /// <param name="id">The node ID.</param>
    /// <param name="cancellationToken">The token to cancel the operation. The node might still be removed.</param>
    /// <returns>The remaining members.</returns>
    /// <exception cref="WiberApiException">The request was rejected or was not confirmed in time.</exception>
    public Task<MemberList> RemoveNodeAsync(string id, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(id);
        return ChangeMembersAsync(HttpMethod.Delete, $"/v1/nodes/{PathSegment(id, "node", "invalid_node")}", default, cancellationToken);
    }

    /// <summary>
    /// Transfers leadership, and completes when the new leader is elected. Transferring to the current leader has no effect.
    /// </summary>
    /// <param name="node">The ID of the voter to make leader, or null for the most up-to-date follower.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Leadership might still be transferred.</param>
    /// <returns>The ID of the new leader.</returns>
    /// <exception cref="WiberApiException">The request was rejected or did not complete in time.</exception>
    public async Task<string> MoveLeaderAsync(string? node = null, CancellationToken cancellationToken = default)
    {
        try
        {
            LeaderAnswer answer = await ChangeAsync(
                HttpMethod.Post,
                "/v1/leader",
                new LeaderMove { Node = node },
                WiberJsonContext.Default.LeaderMove,
                WiberJsonContext.Default.LeaderAnswer,
                cancellationToken).ConfigureAwait(false);
            return answer.Leader;
        }
        catch (WiberApiException error) when (node is not null && error.Code is WiberErrorCodes.OutcomeUnknown or WiberErrorCodes.NoLeader)
        {
            throw new WiberApiException(
                WiberErrorCodes.NoLeader,
                error.Status,
                $"{node} did not become the leader in time; it must be running, have caught up, and reach a majority of the voters",
                error);
        }
    }

    private async Task<MemberList> ChangeMembersAsync(
        HttpMethod method, string path, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        ApiRequest request = Change(method, path, body);
        byte[] answer = await _sender.SendAsync(request, cancellationToken).ConfigureAwait(false);
        return Read(answer, WiberJsonContext.Default.MemberList);
    }
}
