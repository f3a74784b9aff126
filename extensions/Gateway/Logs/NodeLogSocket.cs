using System.Globalization;
using Microsoft.AspNetCore.Http;
using Wiber.Admin.Logs;
using Wiber.Client.Configuration;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Problems;
using Wiber.Gateway.Sockets;

namespace Wiber.Gateway.Logs;

/// <summary><c>/ws/node/{id}/logs?tail=200</c>: the last lines of a node's log, and then each new one.</summary>
internal sealed class NodeLogSocket(GatewayContext gateway)
{
    private const int TailDefault = 200;

    public Task HandleAsync(HttpContext context)
    {
        SocketSession.Require(context);
        NodeConfig node = gateway.FindNode((string)context.Request.RouteValues["id"]!);
        int tail = TailOf(context.Request);
        return SocketSession.RunAsync(context, gateway, (socket, ending) => ServeAsync(node, tail, socket, ending));
    }

    private async Task ServeAsync(NodeConfig node, int tail, TextSocket socket, CancellationToken cancellationToken)
    {
        Task ReportAsync(string detail) =>
            socket.SendAsync(new SocketEvent("info") { Detail = detail }.ToJson(), cancellationToken);
        try
        {
            await foreach (string line
                in new NodeLog(node, () => gateway.Client).FollowAsync(tail, ReportAsync, cancellationToken))
            {
                await socket.SendAsync(new SocketEvent("log") { Line = line }.ToJson(), cancellationToken);
            }
        }
        catch (WiberApiException error)
        {
            await ReportAsync(error.Detail);
        }
    }

    /// <exception cref="ProblemException">It is not a number of lines.</exception>
    private static int TailOf(HttpRequest request)
    {
        string? text = request.Query["tail"];
        return text is null
            ? TailDefault
            : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int tail)
                && tail <= GatewayLimits.TailLinesMax
                    ? tail
                    : throw new ProblemException(GatewayProblem.Invalid(
                        $"\"tail\" must be between 0 and {GatewayLimits.TailLinesMax}, not \"{text}\""));
    }
}
