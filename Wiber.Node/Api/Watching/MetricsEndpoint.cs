using System.Text;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Problems;
using Wiber.Node.Broker;
using Wiber.Node.Jobs;
using Wiber.Node.Jobs.Archiving;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.Node.Api.Watching;

/// <summary><c>GET /metrics</c>: the node's figures for Prometheus.</summary>
internal sealed class MetricsEndpoint(MetricRegistry metrics)
{
    public Task HandleAsync(HttpContext context)
    {
        var caller = Caller.Of(context.Request);
        byte[] page = Encoding.UTF8.GetBytes(PrometheusText.Write(metrics.Metrics, label => label.Key switch
        {
            "topic" => caller.May(ClientAction.DescribeTopic, $"{label.Value}"),
            "group" => caller.May(ClientAction.DescribeGroup, $"{label.Value}"),
            _ => true,
        }));
        context.Response.ContentType = PrometheusText.ContentType;
        context.Response.ContentLength = page.Length;
        return context.Response.Body.WriteAsync(page, context.RequestAborted).AsTask();
    }
}

/// <summary>
/// <c>/healthz</c>: the process works. <c>/readyz</c>: it leads or has a working link to the leader, has applied nearly all
/// that it knows to be committed, and lacks no range of the archive. A leader has also raised the cluster version if it can.
/// </summary>
internal sealed class HealthEndpoints(
    ReplicaLoop loop, Applier applier, PeerNetwork peers, Archiver archiver, MessageBroker broker)
{
    public static Task HandleHealthAsync(HttpContext context) => context.Response.WriteAsync("ok\n", context.RequestAborted);

    public Task HandleReadyAsync(HttpContext context)
    {
        ReplicaStatus status = loop.Status;
        if (status.AwaitsSnapshot)
        {
            return ProblemWriter.WriteAsync(context, Problem.NotReady("this node is installing a snapshot from the leader"));
        }

        if (archiver.Status.LacksRange)
        {
            return ProblemWriter.WriteAsync(context, Problem.NotReady(
                "this node lacks archived messages and is fetching them from other nodes; run `wiber doctor` if this persists"));
        }

        if (status.Leader is not { } leader)
        {
            return ProblemWriter.WriteAsync(context, Problem.NotReady(
                "this node knows no leader; check that a majority of the nodes is running and reachable"));
        }

        // A follower that receives heartbeats but cannot reply is of no use to the cluster.
        if (status.Role != Role.Leader && !peers.IsConnected(leader))
        {
            return ProblemWriter.WriteAsync(context, Problem.NotReady("this node has no working connection to the leader"));
        }

        if (status.Role == Role.Leader && broker.ClusterVersion < VersionRaiser.AllowedBy(peers.CommonVersion))
        {
            return ProblemWriter.WriteAsync(context, Problem.NotReady("this node is raising the cluster version; retry shortly"));
        }

        ulong applied = applier.AppliedIndex.Value;
        return applied + ApiLimits.ReadyLagMax < status.CommitIndex.Value
            ? ProblemWriter.WriteAsync(context, Problem.NotReady(
                $"this node is catching up: it has applied {applied} of {status.CommitIndex} committed entries"))
            : context.Response.WriteAsync("ready\n", context.RequestAborted);
    }
}

/// <summary><c>GET /openapi.json</c>: the OpenAPI 3.1 document of the client API, as it was when this node was built.</summary>
internal static class OpenApiEndpoint
{
    private const string ResourceName = "openapi.json";

    private static readonly byte[] Document = ReadDocument();

    public static Task HandleAsync(HttpContext context)
    {
        context.Response.ContentType = JsonAnswer.ContentType;
        context.Response.ContentLength = Document.Length;
        return context.Response.Body.WriteAsync(Document, context.RequestAborted).AsTask();
    }

    private static byte[] ReadDocument()
    {
        using Stream resource = typeof(OpenApiEndpoint).Assembly.GetManifestResourceStream(ResourceName)
            ?? throw new InvariantException($"internal error: the embedded resource {ResourceName} is missing");
        byte[] document = new byte[resource.Length];
        resource.ReadExactly(document);
        return document;
    }
}
