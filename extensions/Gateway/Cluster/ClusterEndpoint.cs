using Microsoft.AspNetCore.Http;
using Wiber.Admin.Lifecycle;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;
using Wiber.Gateway.Hosting;
using Wiber.Platform.Processes;

namespace Wiber.Gateway.Cluster;

/// <summary>Lists, starts and stops all nodes.</summary>
internal sealed class ClusterEndpoint(GatewayContext gateway)
{
    private readonly ClusterControl _control = new(gateway.Cluster);

    public async Task HandleNodesAsync(HttpContext context)
    {
        NodeDescription[] nodes = await Task.WhenAll(gateway.Cluster.Nodes.Select(
            async node =>
                new NodeDescription(node.Id, node.Host, node.Port, await IsRunningAsync(node, context.RequestAborted))));
        await JsonAnswer.WriteAsync(context, nodes, GatewayJsonContext.Default.NodeDescriptionArray);
    }

    public async Task HandleStartAsync(HttpContext context)
    {
        // A node that was begun is seen to its end, whether the one who asked waits or not: nobody else would look after it.
        IReadOnlyList<StartedNode> nodes = await _control.StartAsync(gateway.Ending);
        StartError[] errors = nodes
            .Where(node => node.Error is not null)
            .Select(node => new StartError(node.Node.Id, node.Error!.Message))
            .ToArray();
        StartedNode[] running = [.. nodes.Where(node => node.Error is null)];
        string status = errors.Length == 0 ? "ok" : errors.Length < nodes.Count ? "partial" : "error";
        await JsonAnswer.WriteAsync(
            context,
            new StartAnswer(
                status,
                [.. running.Where(node => node.Before == NodeRunState.Down).Select(node => node.Node.Id)],
                [.. running.Where(node => node.Before != NodeRunState.Down).Select(node => node.Node.Id)],
                errors),
            GatewayJsonContext.Default.StartAnswer);
    }

    public async Task HandleStopAsync(HttpContext context)
    {
        ClusterStatus? cluster = await ClusterControl.FindStatusToStopAsync(gateway.Poller, context.RequestAborted);
        IReadOnlyList<StoppedNode> nodes = await _control.StopEverywhereAsync(gateway.Client, cluster?.Leader, gateway.Ending);
        await JsonAnswer.WriteAsync(
            context,
            new StopAnswer(
                "ok",
                Those(nodes, NodeStopOutcome.Stopped),
                Those(nodes, NodeStopOutcome.Killed),
                Those(nodes, NodeStopOutcome.WasDown)),
            GatewayJsonContext.Default.StopAnswer);
    }

    private async Task<bool> IsRunningAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        try
        {
            return gateway.FindControl(node.Id).GetLocalState().State != NodeRunState.Down
                || (await gateway.Poller.GetStatusAsync(node.ClientUri, cancellationToken)).Node == node.Id;
        }
        catch (WiberApiException)
        {
            return false;
        }
    }

    private static string[] Those(IEnumerable<StoppedNode> nodes, NodeStopOutcome outcome) =>
        [.. nodes.Where(node => node.Outcome == outcome).Select(node => node.Node.Id).Order()];
}

/// <summary>A node in <c>GET /cluster/nodes</c>.</summary>
internal sealed record NodeDescription(string Id, string Host, int Port, bool Running);
