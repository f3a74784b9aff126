using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Background;
using Wiber.Node.Background.ClockSync;
using Wiber.Node.Background.Health;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Peers;
using Wiber.Node.Raft;

namespace Wiber.Node.Api;

/// <summary>The paths of the port that is for the other nodes.</summary>
internal sealed class PeerRoutes(
    IServiceProvider services, NodeId self, LiveSettings settings, PeerNetwork peers, PeerEndpoint streams, IdentityEndpoint identity,
    NodeHealth health, RecoveryJob recovery, FaultGossip faults)
{
    /// <param name="branch">The pipeline of the peer port.</param>
    /// <param name="gate">Authenticates peers; null if the cluster has no credentials.</param>
    /// <param name="kafka">Null if the node has no Kafka port.</param>
    public void Map(IApplicationBuilder branch, PeerGate? gate, KafkaPort? kafka)
    {
        var join = services.Create<JoinEndpoint>();
        var time = services.Create<PeerTimeEndpoint>();
        var producerIds = services.Create<ProducerIdsEndpoint>();
        var archive = services.Create<PeerArchiveEndpoint>();
        var digests = services.Create<PeerDigestsEndpoint>();
        var tokens = services.Create<PeerTokensEndpoint>();
        branch.UseMiddleware<ProblemMiddleware>();
        branch.Use(RejectWebPages);

        // As on the client port, credentials replace the check of the Host header: a web page does not have them.
        if (gate is null)
        {
            branch.Use(next => new HostGate(next, settings).InvokeAsync);
        }
        else
        {
            branch.Use(gate.HandleAsync);
        }

        branch.Use((context, next) =>
        {
            if (!peers.Isolation.IsFrom(context.Request.Headers[PeerProtocol.FromHeader]))
            {
                return next(context);
            }

            context.Abort();
            return Task.CompletedTask;
        });
        branch.Use(services.Create<PeerFence>(self.Disk).HandleAsync);
        branch.Run(context => (context.Request.Method, context.Request.Path.Value) switch
        {
            ("POST", PeerProtocol.StreamPath or PeerProtocol.ControlPath) => streams.HandleAsync(context),
            ("POST", PeerProtocol.TimePath) => time.HandleAsync(context),
            ("GET", PeerProtocol.IdentityPath) => identity.HandleAsync(context),
            ("GET", PeerProtocol.DiskPath) => context.Response.WriteAsJsonAsync(
                health.ReportDisk(), PeerJsonContext.Default.PeerDisk, cancellationToken: context.RequestAborted),
            ("POST", PeerProtocol.JoinPath) => join.HandleAsync(context),
            ("POST", PeerProtocol.ProducerIdsPath) => producerIds.HandleAsync(context),
            ("POST", PeerProtocol.ArchivePath) => archive.HandleAsync(context),
            ("POST", PeerProtocol.LogPath) => PeerLogEndpoint.HandleAsync(context, recovery.Report),
            ("POST", PeerProtocol.DigestsPath) => digests.HandleAsync(context),
            ("POST", PeerProtocol.FaultsPath) => faults.HandleAsync(context),
            ("POST", PeerProtocol.KafkaPath) when kafka is not null => kafka.Forwarded.HandleAsync(context),
            ("POST", PeerClient.TokensPath) => tokens.HandleReportAsync(context),
            ("POST", PeerClient.TokenChangePath) => tokens.HandleChangeAsync(context),
            _ => RefuseClientAsync(context),
        });
    }

    /// <summary>The only route of a node whose files are closed. A web page cannot omit Origin from a POST.</summary>
    public static RequestDelegate WhileRecovering(PeerGate? gate, Func<PeerLogRequest, PeerLog?> report)
    {
        return gate is null ? HandleAsync : context => gate.HandleAsync(context, HandleAsync);

        Task HandleAsync(HttpContext context)
        {
            if (context.Request is { Method: "POST", Path.Value: PeerProtocol.LogPath, Headers.Origin.Count: 0 })
            {
                return PeerLogEndpoint.HandleAsync(context, report);
            }

            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return context.Response.WriteAsync("the node is recovering its data", context.RequestAborted);
        }
    }

    /// <summary>Only browsers send Origin. Unlike the client port, this one has nothing for the pages of this machine either.</summary>
    private static Task RejectWebPages(HttpContext context, RequestDelegate next) => context.Request.Headers.Origin.Count == 0
        ? next(context)
        : throw new ProblemException(new Problem(
            StatusCodes.Status403Forbidden, WiberErrorCodes.ForbiddenOrigin,
            "requests from web pages are not allowed on the peer port; use the client port"));

    private static Task RefuseClientAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status404NotFound;
        context.Response.ContentType = "text/plain";
        return context.Response.WriteAsync(
            "this is the peer port, which only the nodes of the cluster use; connect to the client port\n", context.RequestAborted);
    }
}
