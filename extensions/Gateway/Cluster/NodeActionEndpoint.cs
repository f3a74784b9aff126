using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Platform.Processes;

namespace Wiber.Gateway.Cluster;

/// <summary><c>POST /cluster/node/{id}/{action}</c>: what can be done to one node.</summary>
internal sealed class NodeActionEndpoint(GatewayContext gateway)
{
    private const int IsolationBytesMax = 16 * 1024;

    public async Task HandleAsync(HttpContext context)
    {
        string id = (string)context.Request.RouteValues["id"]!;
        string action = (string)context.Request.RouteValues["action"]!;
        NodeControl process = gateway.FindControl(id);
        if (action == "sync-time")
        {
            await JsonAnswer.WriteAsync(
                context, await SyncTimeAsync(process, context.RequestAborted), GatewayJsonContext.Default.NodeActionAnswer);
            return;
        }

        string done = action switch
        {
            "start" => await StartAsync(process),
            "stop" => await StopAsync(process),
            "kill" => Require(id, await process.KillAsync(gateway.Ending), "killed"),
            "restart" => await RestartAsync(process),
            "suspend" => Require(id, await process.SuspendAsync(gateway.Ending), "suspended"),
            "resume" => Require(id, await process.ResumeAsync(gateway.Ending), "resumed"),
            "lead" => await LeadAsync(id, context.RequestAborted),
            "cut" => await CutAsync(process, context),
            "slow" => await SlowAsync(process, context),
            "heal" => await HealAsync(process, context.RequestAborted),
            "force-ordering" => await ForceOrderingAsync(process, context),
            _ => throw new ProblemException(new GatewayProblem(
                StatusCodes.Status404NotFound, "unknown_path",
                $"unknown node action \"{action}\"; supported actions: "
                + "start, stop, kill, restart, suspend, resume, lead, cut, slow, heal, sync-time, force-ordering")),
        };
        await JsonAnswer.WriteAsync(
            context, new NodeActionAnswer("ok", id, done), GatewayJsonContext.Default.NodeActionAnswer);
    }

    private async Task<string> StartAsync(NodeControl process)
    {
        bool wasDown = process.GetLocalState().State == NodeRunState.Down;
        await process.StartAsync(gateway.Ending);
        return wasDown ? "started" : "already running";
    }

    private async Task<string> StopAsync(NodeControl process)
    {
        NodeStopOutcome outcome = await process.StopAsync(gateway.Ending);
        return Require(
            process.Node.Id, outcome != NodeStopOutcome.WasDown, outcome == NodeStopOutcome.Killed ? "killed" : "stopped");
    }

    private async Task<string> RestartAsync(NodeControl process)
    {
        bool wasDown = process.GetLocalState().State == NodeRunState.Down;
        int? pid = await process.RestartAsync(gateway.Ending);
        return wasDown && pid is not null ? "started" : "restarted";
    }

    private async Task<string> LeadAsync(string id, CancellationToken cancellationToken)
    {
        string leader = await gateway.Client.MoveLeaderAsync(id, cancellationToken);
        return leader == id ? "made leader" : throw new ProblemException(
            new GatewayProblem(StatusCodes.Status409Conflict, "node_control_failed", $"{id} did not become the leader; {leader} leads"));
    }

    /// <summary>Cuts a node off from the peers that the body names, or from all without a body.</summary>
    private async Task<string> CutAsync(NodeControl process, HttpContext context)
    {
        // What a body says is found by reading it: one that comes in chunks has no length in front.
        IsolationRequest request =
            await JsonAnswer.FindAsync(context, WiberJsonContext.Default.IsolationRequest, IsolationBytesMax)
            ?? new IsolationRequest();
        NodeIsolation isolation = await gateway.Client.IsolateAsync(
            process.Node.ClientUri, request.Peers, context.RequestAborted);
        return $"cut off from {string.Join(", ", isolation.IsolatedFrom)}";
    }

    private async Task<string> SlowAsync(NodeControl process, HttpContext context)
    {
        NodeSlowdown slowdown = await JsonAnswer.ReadAsync(context, FaultJsonContext.Default.NodeSlowdown, IsolationBytesMax);
        return $"slowed ({(await gateway.Client.SlowAsync(process.Node.ClientUri, slowdown, context.RequestAborted)).Slowdown})";
    }

    private async Task<string> HealAsync(NodeControl process, CancellationToken cancellationToken)
    {
        await gateway.Client.HealAsync(process.Node.ClientUri, cancellationToken);
        return "healed";
    }

    private async Task<NodeActionAnswer> SyncTimeAsync(NodeControl process, CancellationToken cancellationToken)
    {
        NodeTime time = await gateway.Client.SyncTimeAsync(process.Node.ClientUri, cancellationToken);
        int reached = time.Peers.Count(peer => peer.Reached);
        string bound = time.BoundUs is { } us ? $"±{us / 1000.0:0.0} ms" : "no bound";
        return reached == time.Peers.Count
            ? new("ok", process.Node.Id, FormattableString.Invariant($"synchronized: {reached} of {reached} peers answered, {bound}"))
            : new("partial", process.Node.Id, $"no response from {string.Join(", ", time.Peers.Where(peer => !peer.Reached).Select(peer => peer.Node))}");
    }

    private async Task<string> ForceOrderingAsync(NodeControl process, HttpContext context)
    {
        string? topic = context.Request.Query["topic"];
        if (topic is "")
        {
            throw new ProblemException(GatewayProblem.Invalid("query parameter topic is empty; specify a value or omit it"));
        }

        ForcedMessages forced = await gateway.Client.ForceOrderingAsync(process.Node.ClientUri, topic, context.RequestAborted);
        return FormattableString.Invariant($"asked to deliver {forced.Forced} held messages");
    }

    private static string Require(string id, bool wasRunning, string done) => wasRunning
        ? done
        : throw new ProblemException(new GatewayProblem(
            StatusCodes.Status400BadRequest, "not_running", $"Node {id} is not running"));
}

/// <summary>The answer to <c>POST /cluster/node/{id}/{action}</c>.</summary>
/// <param name="Status"><c>ok</c>; <c>partial</c> if <c>sync-time</c> did not reach every peer.</param>
/// <param name="Node">The node.</param>
/// <param name="Action">What was done to it.</param>
internal sealed record NodeActionAnswer(string Status, string Node, string Action);

/// <summary>The answer to <c>POST /cluster/start</c>.</summary>
/// <param name="Status"><c>ok</c>; <c>partial</c> if only some nodes run; <c>error</c> if none does.</param>
/// <param name="Started">Nodes that this request started.</param>
/// <param name="AlreadyRunning">Nodes that ran before.</param>
/// <param name="Errors">Nodes that do not run.</param>
internal sealed record StartAnswer(
    string Status,
    IReadOnlyList<string> Started,
    [property: JsonPropertyName("already_running")] IReadOnlyList<string> AlreadyRunning,
    IReadOnlyList<StartError> Errors);

/// <summary>Why a node did not start.</summary>
internal sealed record StartError(string Node, string Error);

/// <summary>The answer to <c>POST /cluster/stop</c>.</summary>
/// <param name="Status"><c>ok</c>.</param>
/// <param name="Stopped">Nodes that ended in good order.</param>
/// <param name="Killed">Nodes that did not end in time and were killed.</param>
/// <param name="AlreadyDown">Nodes that did not run.</param>
internal sealed record StopAnswer(
    string Status,
    IReadOnlyList<string> Stopped,
    IReadOnlyList<string> Killed,
    [property: JsonPropertyName("already_down")] IReadOnlyList<string> AlreadyDown);
