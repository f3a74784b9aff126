using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>Asks the other nodes which tokens they have, and forwards changes to the leader.</summary>
internal sealed class TokenPeers(NodeId self, ReplicaLoop loop, NodeAddresses addresses, PeerClient client)
{
    /// <summary>Longer than <see cref="PeerTokensEndpoint.ApplyTimeout"/>.</summary>
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(4);

    /// <summary>The names of the other members.</summary>
    public IEnumerable<string> Members =>
        loop.Status.Membership.Members.Select(member => member.Id.Value).Where(name => name != self.Value);

    /// <summary>Asks nodes concurrently.</summary>
    public Task<NodeTokens[]> AskAsync(
        IEnumerable<string> names, PeerTokensRequest request, CancellationToken cancellationToken) =>
        Task.WhenAll(
            names.Where(name => name != self.Value).Distinct().Select(name => AskAsync(name, request, cancellationToken)));

    /// <inheritdoc cref="PeerClient.ChangeTokenAsync"/>
    public Task<PeerTokenOutcome> ForwardAsync(Member leader, TokenCommand command, CancellationToken cancellationToken) =>
        client.ChangeTokenAsync(addresses.PeerUri(leader), command.Encode(), cancellationToken);

    private async Task<NodeTokens> AskAsync(string name, PeerTokensRequest request, CancellationToken cancellationToken)
    {
        Member? member = loop.Status.Membership.Members.FirstOrDefault(each => each.Id.Value == name);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(ResponseTimeout);
        try
        {
            PeerTokens? response = addresses.Of(name, member) is [var address, ..]
                ? await client.GetTokensAsync(address.Peers, request, timeout.Token)
                : null;
            return response is null ? new(name, "does not require tokens")
                : response.Cluster != addresses.Cluster || response.Node != name
                    ? new(name, "another node responds at its address")
                : new(name, response.AppliedIndex < request.AppliedIndexMin ? "has not applied the change yet" : null)
                {
                    File = TokenCodec.DecodeEntries(response.File),
                    State = request.WantsState ? TokenCodec.DecodeState(response.State) : null,
                    IsCurrent = response.IsCurrent,
                    Usage = response.Usage,
                    AppliedIndex = new LogIndex(response.AppliedIndex),
                };
        }
        catch (FormatException error)
        {
            return new(name, $"sent an invalid response: {error.Message}");
        }
        catch (Exception error) when (error is PeerAnswerException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new(name, "is down or unreachable");
        }
    }
}

/// <summary>The tokens of one node.</summary>
/// <param name="Node">The node's name.</param>
/// <param name="Problem">Why it has not confirmed, or null.</param>
internal sealed record NodeTokens(string Node, string? Problem)
{
    /// <summary>The entries of its token file, including revoked ones.</summary>
    public IReadOnlyList<TokenEntry> File { get; init; } = [];

    /// <summary>Its replicated tokens, if they were requested.</summary>
    public TokenState? State { get; init; }

    /// <inheritdoc cref="PeerTokens.IsCurrent"/>
    public bool IsCurrent { get; init; }

    public LogIndex AppliedIndex { get; init; }

    /// <inheritdoc cref="PeerTokens.Usage"/>
    public LimitUsage[]? Usage { get; init; }

    public static UnconfirmedNode[] Unconfirmed(IEnumerable<NodeTokens> nodes) =>
        [.. nodes.Where(node => node.Problem is not null).Select(node => new UnconfirmedNode(node.Node, node.Problem!))];
}
