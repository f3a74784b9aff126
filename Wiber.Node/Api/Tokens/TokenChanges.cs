using System.Diagnostics;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Platform.Security;
using Wiber.Protocol.Security;

namespace Wiber.Node.Api.Tokens;

/// <summary>
/// Lists and changes tokens on behalf of a client of any node. The node authorizes the client and forwards only the command to
/// the leader, because the leader may not know a token of this node's file.
/// </summary>
internal sealed class TokenChanges(
    NodeId self, MessageBroker broker, ReplicaLoop loop, Applier applier, ReadGate gate, LogProposer proposer,
    AdmissionControl admission, PeerNetwork network, ConnectedClients clients, TokenPeers tokenPeers, CancellationToken stopping,
    Authenticator? authenticator = null)
{
    private const int AttemptsMax = 16;

    private Authenticator Tokens => authenticator ?? throw new ProblemException(TokenProblems.Disabled());

    private int MemberCount => loop.Status.Membership.Members.Count;

    /// <summary>A user of Kafka's admin API: it has no rights, and a hash that no token matches.</summary>
    /// <exception cref="ProblemException">The name is invalid.</exception>
    public static TokenEntry NewUser(string name) => NewToken.FindNameProblem(name) is { } problem
        ? throw new ProblemException(Problem.InvalidArgument(problem))
        : new TokenEntry(name, ApiRole.Monitor, PasswordChange.CreateHash())
        {
            Rights = new TokenRights([]),
        };

    /// <summary>Lists the cluster's tokens and those of all token files. It works without a majority.</summary>
    public async Task<TokenList> ListAsync(CancellationToken aborted)
    {
        NodeTokens[] nodes = await SurveyAsync(LogIndex.Zero, aborted);
        if (!await gate.TryConfirmAsync(aborted))
        {
            nodes[0] = nodes[0] with { Problem = "has no contact with a majority" };
        }

        TokenState state = Tokens.State;
        IEnumerable<TokenDescription> ofFiles =
            from each in nodes
            from entry in state.Filter(each.File)
            group (each.Node, Entry: entry) by (entry.Name, entry.Role, TokenState.HashOf(entry)) into same
            select same.First().Entry.Describe(TokenDescription.InFile) with
            {
                Nodes = [.. same.Select(holder => holder.Node).Order(StringComparer.Ordinal)],
            };
        return new TokenList
        {
            Tokens =
            [
                .. state.Tokens.Where(token => !token.IsOverlay)
                    .Select(token => token.Entry.Describe(TokenDescription.InCluster) with
                    {
                        PreviousExpiresAt = token.FindGraceEnd(DateTimeOffset.UtcNow),
                    })
                    .Concat(ofFiles).OrderBy(token => token.Name, StringComparer.Ordinal),
            ],
            Unconfirmed = NodeTokens.Unconfirmed(nodes),
        };
    }

    /// <summary>Returns this node's tokens, including every change that was acknowledged before, if it has a leader.</summary>
    /// <exception cref="ProblemException">Tokens are off.</exception>
    public async Task<IReadOnlyList<TokenEntry>> ReadAsync(CancellationToken aborted)
    {
        await gate.TryConfirmAsync(aborted);
        Tokens.Refresh();
        return [.. Tokens.Store.Entries.Where(entry => !entry.IsPrevious)];
    }

    /// <summary>Creates a token. Creating the same token again succeeds, so that a client can retry.</summary>
    /// <returns>The nodes that have not confirmed it.</returns>
    /// <exception cref="ProblemException">It was rejected, or the outcome is unknown.</exception>
    public async Task<UnconfirmedNode[]> CreateAsync(Caller caller, TokenEntry entry, CancellationToken aborted)
    {
        LogIndex index = await PutAsync(caller, entry.Name, Decide, aborted);
        Audit(caller, $"created token {entry.Name} with role {TokenFile.NameOf(entry.Role)}"
            + (entry.ExpiresAt is { } time ? $" until {time:u}" : "") + (entry.IsScoped ? $" and rules {entry.Rights}" : ""));
        return NodeTokens.Unconfirmed(await SurveyAsync(index, aborted));

        TokenEntry Decide(TokenEntry? existing)
        {
            string hash = TokenState.HashOf(entry);
            bool isRetry = existing is not null && TokenState.HashOf(existing) == hash && existing.Rights.Equals(entry.Rights)
                && existing.ExpiresAt == entry.ExpiresAt;
            return isRetry ? existing!
                : existing is not null ? throw new ProblemException(TokenProblems.Exists(entry.Name))
                : Tokens.State.FindRevoked(hash) is not null || Tokens.Store.Entries.Any(each => TokenState.HashOf(each) == hash)
                    ? throw new ProblemException(TokenProblems.Reused())
                : entry;
        }
    }

    /// <summary>
    /// Changes the rules or SCRAM keys of a token, even of a file's, and waits until this node enforces the change.
    /// </summary>
    /// <param name="caller">The client.</param>
    /// <param name="name">The token's name.</param>
    /// <param name="change">
    /// Returns the new token, given the current one or null; see <see cref="NewUser"/>. It is called again after a concurrent
    /// change. If it returns its argument, nothing is stored.
    /// </param>
    /// <param name="aborted">Cancels the wait.</param>
    /// <exception cref="ProblemException">The change was rejected, or the outcome is unknown.</exception>
    public async Task UpdateAsync(Caller caller, string name, Func<TokenEntry?, TokenEntry> change, CancellationToken aborted)
    {
        LogIndex index = await PutAsync(caller, name, change, aborted);
        Audit(caller, $"changed token {name}");

        // Kafka's responses cannot name nodes, but a client that logs in next, at any node, expects the change.
        await SurveyAsync(index, aborted, onlyConnected: true);
    }

    /// <summary>Gives a token a new secret. Repeating the request with the same secret succeeds.</summary>
    /// <exception cref="ProblemException">It was rejected, or the outcome is unknown.</exception>
    public async Task<RotatedToken> RotateAsync(Caller caller, string name, TokenRotation rotation, CancellationToken aborted)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            NodeTokens[] nodes = await PrepareAsync(aborted);
            (TokenState state, DateTimeOffset now) = (broker.Tokens, DateTimeOffset.UtcNow);
            RotateToken? command = new RotationPlan(state, [.. nodes.SelectMany(each => each.File)], now).Decide(name, rotation);
            if ((command is null ? broker.AppliedIndex : await ProposeAsync(command, caller, aborted)) is not { } index)
            {
                continue;
            }

            StoredToken token = command?.ToStored(index) ?? state.Find(name)!;
            DateTimeOffset? end = token.FindGraceEnd(now);
            Audit(caller, $"rotated token {name} " + (end is null ? "without a grace period" : $"with a grace period until {end:u}"));
            UnconfirmedNode[] unconfirmed = NodeTokens.Unconfirmed(await SurveyAsync(index, aborted));
            return new RotatedToken(name, TokenFile.NameOf(token.Entry.Role), rotation.Token!, token.Entry.ExpiresAt, end, unconfirmed);
        }

        throw new ProblemException(TokenProblems.Contended(name));
    }

    /// <summary>
    /// Revokes every token of a name. Revoking it again succeeds, so that a client can retry or ask for confirmation.
    /// </summary>
    /// <param name="caller">The client.</param>
    /// <param name="name">The token's name.</param>
    /// <param name="fileHash">The hash that the client's own token file has for the name, or null.</param>
    /// <param name="aborted">Cancels the wait.</param>
    /// <exception cref="ProblemException">It was rejected, or the outcome is unknown.</exception>
    public async Task<TokenChange> RevokeAsync(Caller caller, string name, string? fileHash, CancellationToken aborted)
    {
        NodeTokens[] nodes = await PrepareAsync(aborted);
        TokenChange report = RevocationReport.Of(broker, clients, name, nodes);
        TokenState state = broker.Tokens;
        string[] hashes =
        [
            .. nodes.SelectMany(each => each.File).Where(entry => entry.Name == name).Select(TokenState.HashOf)
                .Append(fileHash).OfType<string>().Distinct(),
        ];
        LogIndex index = broker.AppliedIndex;
        if (state.Find(name) is not null || hashes.Any(hash => state.FindRevoked(hash) is not { IsOfFile: true }))
        {
            index = await ProposeAsync(new RevokeToken(name, hashes), caller, aborted) ?? throw new UnreachableException();
            Audit(caller, $"revoked token {name}");
        }
        else if (hashes.Length == 0 && !state.Revoked.Any(token => token.Name == name))
        {
            throw new ProblemException(TokenProblems.Unknown(name));
        }

        nodes = await SurveyAsync(index, aborted);
        UnconfirmedNode[] unconfirmed = NodeTokens.Unconfirmed(nodes.Select(
            each => each.Problem is null && broker.Tokens.Filter(each.File).Any(entry => entry.Name == name)
                ? each with { Problem = "has another token of this name in its token file" }
                : each));
        return report with { Unconfirmed = unconfirmed, PausedSchedules = RevocationReport.ListPaused(broker, name) };
    }

    private void Audit(Caller caller, string change) => admission.Audit.Action(change, caller.Grant?.Name ?? "the cluster");

    private async Task<LogIndex> PutAsync(
        Caller caller, string name, Func<TokenEntry?, TokenEntry> change, CancellationToken aborted)
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            NodeTokens[] nodes = await PrepareAsync(aborted);
            TokenState state = broker.Tokens;
            StoredToken? stored = state.Find(name);
            TokenEntry? ofFile = stored is { IsOverlay: false }
                ? null
                : state.Filter(nodes.SelectMany(each => each.File)).FirstOrDefault(entry => entry.Name == name);
            if (stored is { IsOverlay: true } && ofFile is null && nodes.Count(each => each.Problem is null) < MemberCount)
            {
                // Replacing the overlay would drop its deny rules, while the token is still in the file of an absent node.
                throw new ProblemException(Problem.NotReady(
                    $"token \"{name}\" may be in the token file of a node that is down; start all nodes, then retry"));
            }

            TokenEntry? existing = stored is { IsOverlay: false } ? stored.Entry : ofFile;
            TokenEntry next = change(existing);
            if (ReferenceEquals(next, existing))
            {
                return broker.AppliedIndex;
            }

            bool hasNewSecret = existing is not null && TokenState.HashOf(existing) != TokenState.HashOf(next);
            bool isOverlay = ofFile is not null && !hasNewSecret;
            if (isOverlay && next.Rights.Equals(ofFile!.Rights) && stored is not { Entry.IsScoped: true })
            {
                // Only the SCRAM keys change, so the file's rules stay in effect, even if they are edited later.
                next = next with { Rights = TokenRights.Of(next.Role) };
            }

            var command = new PutToken(next, isOverlay, stored?.Version ?? LogIndex.Zero)
            {
                FileHashes = hasNewSecret || (stored is { ReplacesFileTokens: true } && next.Scram.Count == 0)
                    ? FindReplaced(name, nodes)
                    : [],
            };
            if (await ProposeAsync(command, caller, aborted) is { } index)
            {
                return index;
            }
        }

        throw new ProblemException(TokenProblems.Contended(name));
    }

    /// <summary>Returns the hashes that would keep an old secret valid, because a node does not edit its token file.</summary>
    private string[] FindReplaced(string name, NodeTokens[] nodes) =>
    [
        .. nodes.SelectMany(each => each.File).Where(entry => entry.Name == name).Select(TokenState.HashOf)
            .Where(hash => broker.Tokens.FindRevoked(hash) is null).Distinct(),
    ];

    /// <summary>Brings this node up to date, and returns the token files of the nodes that it is connected to.</summary>
    private async Task<NodeTokens[]> PrepareAsync(CancellationToken aborted)
    {
        NodeTokens[] nodes = await SurveyAsync(LogIndex.Zero, aborted, onlyConnected: true);
        try
        {
            await gate.ConfirmAsync(aborted);
        }
        catch (ProblemException error) when (error.Problem.Code == WiberErrorCodes.NoLeader)
        {
            throw new ProblemException(Problem.NoLeader());
        }

        return nodes;
    }

    /// <summary>Returns the tokens of all members once they enforce an entry, this node's first.</summary>
    private async Task<NodeTokens[]> SurveyAsync(LogIndex index, CancellationToken aborted, bool onlyConnected = false)
    {
        Authenticator tokens = Tokens;
        IEnumerable<string> names = onlyConnected
            ? loop.Status.Membership.Members.Where(member => network.IsConnected(member.Id))
                .Select(member => member.Id.Value)
            : tokenPeers.Members;
        Task<NodeTokens[]> others =
            tokenPeers.AskAsync(names, new PeerTokensRequest(index.Value, WantsState: false) { WantsUsage = true }, aborted);
        await PeerTokensEndpoint.WaitForAsync(applier, index, aborted, stopping);
        string? problem = broker.AppliedIndex < index ? "has not applied the change yet" : null;
        tokens.Refresh();
        return [new NodeTokens(self.Value, problem) { File = tokens.Store.FileEntries }, .. await others];
    }

    /// <summary>Returns the index of the applied command, or null if the token has changed in the meantime.</summary>
    public async Task<LogIndex?> ProposeAsync(TokenCommand command, Caller caller, CancellationToken aborted)
    {
        try
        {
            (ApplyStatus status, LogIndex index) = await ApplyAsync(command, caller, aborted);
            return status switch
            {
                ApplyStatus.TokenChanged => index,
                ApplyStatus.TokenConflict => null,
                _ => throw new ProblemException(TokenProblems.TooMany()),
            };
        }
        catch (ProblemException error) when (error.Problem.Code == WiberErrorCodes.NotLeader)
        {
            // The client can retry at this node; a redirect would lose its token.
            throw new ProblemException(Problem.NoLeader());
        }
    }

    private async Task<(ApplyStatus Status, LogIndex Index)> ApplyAsync(
        TokenCommand command, Caller caller, CancellationToken aborted)
    {
        if (loop.Status is not { Role: not Role.Leader, Leader: { } id } status
            || status.Membership.Find(id) is not { } leader)
        {
            ApplyOutcome applied = await proposer.ProposeAsync(command, caller);
            return (applied.Status, applied.Entry.Index);
        }

        admission.RequireCommand(caller, command);
        try
        {
            PeerTokenOutcome outcome = await tokenPeers.ForwardAsync(leader, command, aborted);
            return outcome.Code is { } code
                ? throw new ProblemException(new Problem(outcome.Status, code, outcome.Detail ?? code))
                : ((ApplyStatus)outcome.Status, new LogIndex(outcome.Index));
        }
        catch (PeerAnswerException)
        {
            throw new ProblemException(TokenProblems.LeaderSilent());
        }
    }
}
