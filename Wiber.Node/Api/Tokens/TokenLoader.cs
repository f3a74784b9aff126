using Wiber.Node.Api.Reading;
using Wiber.Node.Background;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// Obtains the cluster's tokens after a start, because the stored ones may lack revocations. The node's own state counts once
/// the leader has confirmed it. Until then, a node that is catching up or is not a member yet uses the state of a confirmed peer.
/// </summary>
internal sealed class TokenLoader(MessageBroker broker, ReplicaLoop loop, ReadGate gate, TokenPeers peers, LiveSettings settings)
{
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan PeerInterval = TimeSpan.FromMilliseconds(500);

    private volatile bool _isConfirmed;
    private volatile NodeTokens? _borrowed;
    private volatile TokenRecovery? _recovery;

    /// <summary>Whether <see cref="State"/> has been up to date at some time since the start.</summary>
    public bool IsLoaded => _isConfirmed || _borrowed is not null;

    public TokenState State => _borrowed is { } peer && peer.AppliedIndex > broker.AppliedIndex ? peer.State! : broker.Tokens;

    /// <summary>Not null while the node cannot load the tokens because it has found no majority.</summary>
    public TokenRecovery? Recovery => IsLoaded || loop.Status.Leader is not null ? null : _recovery;

    /// <summary>Completes when the node's own state is confirmed.</summary>
    /// <param name="recoveryDelay">How long the nodes get to elect a leader before there is a <see cref="Recovery"/>.</param>
    /// <param name="stop">Cancels the loading.</param>
    public Task RunAsync(TimeSpan recoveryDelay, CancellationToken stop) =>
        Task.WhenAll(ConfirmAsync(stop), AskPeersAsync(recoveryDelay, stop));

    private async Task ConfirmAsync(CancellationToken stop)
    {
        while (loop.Status.Leader is null || !await gate.TryConfirmAsync(stop))
        {
            await Task.Delay(ConfirmInterval, stop);
        }

        _isConfirmed = true;
    }

    private async Task AskPeersAsync(TimeSpan recoveryDelay, CancellationToken stop)
    {
        Task delay = Task.Delay(recoveryDelay, stop);
        var revoked = new HashSet<string>();
        await Task.Delay(PeerInterval, stop);
        while (!_isConfirmed)
        {
            bool isLate = delay.IsCompleted;
            NodeTokens[] nodes = await peers.AskAsync(
                peers.Members.Concat(settings.Nodes.Select(node => node.Id)), new PeerTokensRequest(0, WantsState: true), stop);
            _borrowed =
                nodes.Where(node => node is { IsCurrent: true, State: not null }).MaxBy(node => node.AppliedIndex) ?? _borrowed;
            revoked.UnionWith(nodes.SelectMany(node => node.State?.ListEnded(DateTimeOffset.UtcNow) ?? []));
            if (isLate && !IsLoaded && loop.Status.Leader is null)
            {
                TokenRecovery known = _recovery ?? ReadLog();
                _recovery = known with { Revoked = known.Logged.ListEnded(DateTimeOffset.UtcNow).Union(revoked).ToHashSet() };
            }

            await Task.Delay(PeerInterval, stop);
        }
    }

    /// <summary>
    /// The state store is written in the background, so a change that this node confirmed may be only in its log.
    /// </summary>
    private TokenRecovery ReadLog()
    {
        TokenState logged = broker.Tokens;
        foreach ((LogIndex index, BrokerCommand command) in broker.ReadUnappliedCommands(loop.Status.LastIndex))
        {
            logged = command is TokenCommand change ? change.Change(logged, index).State : logged;
        }

        return new TokenRecovery(logged, new HashSet<string>());
    }
}

/// <summary>What a node without a majority knows about tokens, beyond its own state.</summary>
/// <param name="Logged">The tokens at the end of its log.</param>
/// <param name="Revoked">The hashes that its log or a peer has as revoked.</param>
internal sealed record TokenRecovery(TokenState Logged, IReadOnlySet<string> Revoked);
