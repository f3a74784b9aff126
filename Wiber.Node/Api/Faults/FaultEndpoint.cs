using Wiber.Client.Faults;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Reading;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Peers;
using Wiber.Node.Replica;
using Wiber.Protocol.Faults;

namespace Wiber.Node.Api.Faults;

/// <summary><c>/v1/faults</c>: adds, lists, releases and clears faults, on any node. Changes are accepted only from its own machine.</summary>
internal sealed class FaultEndpoint(
    FaultTable table, FaultPoints points, FaultGossip gossip, MessageBroker broker, ReplicaLoop loop, ReadGate gate, PeerNetwork network,
    ClockSynchronizer clocks)
{
    public Task HandleListAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "events");
        return WriteAsync(context, Query.Choice(context.Request, "events", "false", "true") == "true" ? table.ReadAll() : table.Record);
    }

    public async Task HandleAddAsync(HttpContext context)
    {
        IsolationEndpoint.RequireThisMachine(context.Connection);
        Fault fault = await SmallBody.ReadAsync(context.Request, FaultRecordJson.Default.Fault, detail =>
            Problem.InvalidArgument($"{detail}; the kinds are {string.Join(", ", Enum.GetNames<FaultKind>())}"));

        // A count starts after everything that was acknowledged before.
        if (FaultPlanner.HasPoint(fault) || fault is { Topic: not null } or { Group: not null } or { Kind: FaultKind.Rebalance or FaultKind.DropLink, Node: null })
        {
            await gate.ConfirmAcrossElectionAsync(waitsForLeader: true, context.RequestAborted);
        }

        FaultRule[] rules = table.Add(new FaultPlanner(broker, loop.Status.Membership.Members.Select(member => member.Id.Value)).Plan(fault));
        foreach (FaultRule rule in rules.Where(rule => rule.Fault.On is null))
        {
            points.Fire(rule, message: null);
        }

        await SpreadAsync();
        await WriteAsync(context, table.Record with { Rules = rules });
    }

    public async Task HandleReleaseAsync(HttpContext context)
    {
        IsolationEndpoint.RequireThisMachine(context.Connection);
        FaultRelease release = await SmallBody.ReadAsync(context.Request, FaultRecordJson.Default.FaultRelease, Problem.InvalidArgument);

        // A node that has restarted during the hold does not know the rule yet. It gets the release with it.
        foreach (FaultRule rule in table.Record.Rules.Where(rule => rule.Hit is not null && $"{rule.Id}".Equals(context.Request.RouteValues["id"])))
        {
            table.Update(rule with { ReleasedUs = table.NowUs, Error = release.Error });
        }

        await WriteAsync(context, table.Record);
    }

    public async Task HandleClearAsync(HttpContext context)
    {
        IsolationEndpoint.RequireThisMachine(context.Connection);
        table.Clear(JsonText.ToDate(broker.Rewinds.ToTimestamp(clocks.Timestamp.Us) + 1));
        await WriteAsync(context, table.Record);
    }

    private static Task WriteAsync(HttpContext context, FaultRecord record) =>
        context.Response.WriteAsJsonAsync(record, FaultRecordJson.Default.FaultRecord, cancellationToken: context.RequestAborted);

    /// <summary>The caller's next request may go to any node, so all that are reachable must know the rule.</summary>
    private async Task SpreadAsync()
    {
        ReplicaStatus status = loop.Status;
        HashSet<string> connected = [.. status.Membership.Members.Where(member => network.IsConnected(member.Id)).Select(member => member.Id.Value)];
        if (!await gossip.PushAsync(connected.Contains) && !await gossip.PushAsync(id => id == status.Leader?.Value))
        {
            throw new ProblemException(Problem.NotReady($"the leader {status.Leader} has not confirmed the fault; clear the faults, and add it again"));
        }
    }
}
