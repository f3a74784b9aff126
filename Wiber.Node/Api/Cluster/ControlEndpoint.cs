using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Problems;
using Wiber.Node.Peers;

namespace Wiber.Node.Api.Cluster;

/// <summary>What the API can ask of the process that hosts the node.</summary>
internal interface INodeLifetime
{
    /// <summary>Begins a graceful stop, after which the process exits with code 0.</summary>
    public void Stop();

    /// <summary>Begins a graceful stop, after which the node starts again in the same process.</summary>
    public void Restart();

    /// <summary>Loads the files that a restart would load.</summary>
    /// <exception cref="ClusterConfigException">cluster.toml is invalid.</exception>
    /// <exception cref="SecurityFileException">A certificate, key or token file is invalid.</exception>
    public Task ValidateRestartAsync();
}

/// <summary>
/// <c>POST /v1/nodes/{id}/stop</c> and <c>POST /v1/nodes/{id}/restart</c>. The node responds with 202 and then acts.
/// </summary>
/// <remarks>
/// A cluster without tokens rejects both, even from its own machine. There, any web page on localhost and any copy of the default
/// cluster.toml could stop a node by accident. Errors: 403 local_only, 409 wrong_node, invalid_config.
/// </remarks>
internal sealed class ControlEndpoint(NodeConfig nodeConfig, NodeSecurity security, INodeLifetime lifetime)
{
    public Task HandleStopAsync(HttpContext context)
    {
        Require(context);
        return AcceptAsync(context, lifetime.Stop);
    }

    public async Task HandleRestartAsync(HttpContext context)
    {
        Require(context);
        try
        {
            // A node that fails to start cannot be reached to correct it.
            await lifetime.ValidateRestartAsync();
        }
        catch (Exception exception) when (exception is ClusterConfigException or SecurityFileException)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.InvalidConfig,
                $"{exception.Message}; the node would not start again, so it keeps running"));
        }

        await AcceptAsync(context, lifetime.Restart);
    }

    /// <summary>Rejects a request for another node, such as one that a load balancer routed here.</summary>
    public static void RequireSelf(HttpContext context, NodeConfig self)
    {
        if ((string)context.Request.RouteValues["id"]! is var id && id != self.Id)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.WrongNode,
                $"this is node {self.Id}, not \"{id}\"; send the request to the address of that node"));
        }
    }

    private void Require(HttpContext context)
    {
        Query.AllowOnly(context.Request, "validateOnly");
        RequireSelf(context, nodeConfig);
        if (security.Tokens is null)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status403Forbidden,
                WiberErrorCodes.LocalOnly,
                "a cluster without API tokens cannot be stopped or restarted over the API; enable tokens, or run `wiber stop` "
                + "or `wiber restart` on the node's host"));
        }
    }

    private Task AcceptAsync(HttpContext context, Action act)
    {
        if (Query.Choice(context.Request, "validateOnly", "false", "true") == "false")
        {
            context.Response.StatusCode = StatusCodes.Status202Accepted;
            context.Response.OnCompleted(() =>
            {
                act();
                return Task.CompletedTask;
            });
        }

        return JsonAnswer.WriteAsync(context.Response, new ControlResponse(nodeConfig.Id), InternalJsonContext.Default.ControlResponse);
    }
}
