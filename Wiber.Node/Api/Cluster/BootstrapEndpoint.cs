using Wiber.Client.Configuration;
using Wiber.Node.Api.Problems;
using Wiber.Node.Background.Bootstrap;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Cluster;

/// <summary><c>POST /v1/bootstrap</c>: submits the <see cref="BootstrapRequest"/>. Errors: 409 invalid_config.</summary>
internal sealed class BootstrapEndpoint(ClusterConfig cluster, NodeConfig self, ReplicaLoop loop, BootstrapRequest request)
{
    public Task HandleAsync(HttpContext context)
    {
        Query.AllowOnly(context.Request, "nodes");

        // With an outdated file, this node would create a cluster without some of the nodes that the caller expects.
        string listed = string.Join(',', cluster.Nodes.Select(node => node.Id));
        if (self.Id != cluster.Nodes[0].Id || Query.Text(context.Request, "nodes") != listed)
        {
            throw new ProblemException(new Problem(
                StatusCodes.Status409Conflict,
                WiberErrorCodes.InvalidConfig,
                $"the cluster.toml of {self.Id} lists {listed}; the request must list the same nodes, and go to the first one. "
                + "If that file is outdated, install a current bundle"));
        }

        if (loop.Status.Membership.IsUnknown)
        {
            request.Submit();
        }

        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }
}
