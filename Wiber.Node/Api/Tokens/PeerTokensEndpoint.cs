using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Tokens;

/// <summary>The token routes of the peer port.</summary>
internal sealed class PeerTokensEndpoint(
    NodeId self, ClusterConfig clusterConfig, MessageBroker broker, Applier applier, ReadGate gate,
    LogProposer proposer, AdmissionControl admission, ConnectedClients clients, CancellationToken stopping,
    Authenticator? authenticator = null)
{
    public static readonly TimeSpan ApplyTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Waits until this node has applied an entry, for at most <see cref="ApplyTimeout"/>.</summary>
    public static async Task WaitForAsync(Applier applier, LogIndex index, CancellationToken aborted, CancellationToken stopping)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted, stopping);
        timeout.CancelAfter(ApplyTimeout);
        await applier.Signal.WaitAsync(index, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async Task HandleReportAsync(HttpContext context)
    {
        if (authenticator is not { } tokens)
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        PeerTokensRequest request = await SmallBody.ReadAsync(
            context.Request, PeerTokensJsonContext.Default.PeerTokensRequest, Problem.InvalidArgument);
        await WaitForAsync(applier, new LogIndex(request.AppliedIndexMin), context.RequestAborted, stopping);
        bool isCurrent = request.WantsState && await gate.TryConfirmAsync(context.RequestAborted);

        // The index is read first, so the state and what is enforced are at least as new.
        LogIndex applied = broker.AppliedIndex;
        tokens.Refresh();
        if (request.Disconnects is { } owner)
        {
            clients.Close(owner);
        }

        var report = new PeerTokens(
            clusterConfig.Name,
            self.Value,
            applied.Value,
            TokenCodec.Encode(tokens.Store.FileEntries),
            request.WantsState ? TokenCodec.Encode(broker.Tokens) : [],
            isCurrent)
        {
            Usage = request.WantsUsage ? admission.Quotas.Usage.ListLocal() : null,
        };
        await context.Response.WriteAsJsonAsync(
            report, PeerTokensJsonContext.Default.PeerTokens, cancellationToken: context.RequestAborted);
    }

    public async Task HandleChangeAsync(HttpContext context)
    {
        PeerTokenChange change = await SmallBody.ReadAsync(
            context.Request, PeerTokensJsonContext.Default.PeerTokenChange, Problem.InvalidArgument, PeerTokenChange.BytesMax);
        if (!BrokerCommand.TryDecode(change.Command, out BrokerCommand? command) || command is not TokenCommand)
        {
            throw new ProblemException(Problem.InvalidArgument("the request does not contain a token command"));
        }

        PeerTokenOutcome outcome;
        try
        {
            ApplyOutcome applied = await proposer.ProposeAsync(command, Caller.Cluster);
            outcome = new PeerTokenOutcome(applied.Entry.Index.Value, (int)applied.Status, null, null);
        }
        catch (ProblemException error)
        {
            outcome = new PeerTokenOutcome(0, error.Problem.Status, error.Problem.Code, error.Problem.Detail);
        }

        await context.Response.WriteAsJsonAsync(
            outcome, PeerTokensJsonContext.Default.PeerTokenOutcome, cancellationToken: context.RequestAborted);
    }
}
