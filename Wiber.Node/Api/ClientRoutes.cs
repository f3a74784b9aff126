using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Groups;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Api.Topics;
using Wiber.Node.Api.Transactions;
using Wiber.Node.Api.Watching;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Api;

/// <summary>The routes of the client API.</summary>
internal sealed class ClientRoutes(IServiceProvider services, RequestKinds kinds, LeaderForwarder forwarder)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        MapMessages(routes);
        MapTransactions(routes);
        MapSchedules(routes);
        MapTopics(routes);
        MapGroups(routes);
        MapQueues(routes);
        MapControl(routes);
        MapFaults(routes);
        MapQuotas(routes);
        MapCluster(routes);
    }

    private void MapMessages(IEndpointRouteBuilder routes)
    {
        var publish = services.Create<PublishEndpoint>();
        var batches = services.Create<BatchPublishEndpoint>();
        var fetch = services.Create<FetchEndpoint>();
        var fetchBatches = services.Create<BatchFetchEndpoint>();
        var stream = services.Create<StreamEndpoint>();
        var ordering = services.Create<OrderingEndpoint>();
        var connections = services.Create<PublishConnectionEndpoint>(kinds.Publish);
        routes.MapGet(PublishFrame.Path, WithoutQuery(connections.HandleAsync)).WithMetadata(kinds.Stream);
        routes.MapPost("/v1/topics/{topic}/messages", ToLeader(publish.HandleAsync)).WithMetadata(kinds.Publish);
        routes.MapGet("/v1/topics/{topic}/messages", ToLeader(fetch.HandleAsync)).WithMetadata(kinds.Read);
        routes.MapGet("/v1/topics/{topic}/batches", ToLeader(fetchBatches.HandleAsync)).WithMetadata(kinds.ReadBatches);
        routes.MapPost("/v1/batches", ToLeader(batches.HandleAsync)).WithMetadata(kinds.PublishBatches);
        routes.MapGet("/v1/topics/{topic}/stream", stream.HandleAsync).WithMetadata(kinds.Stream);
        routes.MapPost("/v1/wait", services.Create<WaitEndpoint>().HandleAsync).WithMetadata(kinds.Read);
        routes.MapGet("/v1/ordering", ordering.HandleStatusAsync);
        routes.MapPost("/v1/ordering/force", ordering.HandleForceAsync);
    }

    private void MapTopics(IEndpointRouteBuilder routes)
    {
        var topics = services.Create<TopicsEndpoint>();
        routes.MapDelete("/v1/topics/{topic}/messages/{offset}", ToLeader(topics.HandleDeleteMessageAsync));
        routes.MapDelete("/v1/topics/{topic}/messages", ToLeader(WithoutQuery(topics.HandleEmptyAsync)));
        routes.MapGet("/v1/topics/{topic}", topics.HandleOneAsync);
        routes.MapPatch("/v1/topics/{topic}", ToLeader(WithoutQuery(topics.HandleAlterAsync)));
        routes.MapDelete("/v1/topics/{topic}", ToLeader(WithoutQuery(topics.HandleDeleteAsync)));
        routes.MapGet("/v1/topics", topics.HandleListAsync);
        routes.MapPost("/v1/topics", ToLeader(WithoutQuery(topics.HandleCreateAsync)));
    }

    private void MapGroups(IEndpointRouteBuilder routes)
    {
        var groups = services.Create<GroupsEndpoint>();
        var members = services.Create<GroupMembersEndpoint>();
        var attempts = services.Create<AttemptsEndpoint>();
        var jobs = services.Create<JobsEndpoint>();
        var leases = services.Create<LeasesEndpoint>();
        routes.MapGet("/v1/groups", groups.HandleListAsync);
        routes.MapGet("/v1/groups/{group}", groups.HandleOneAsync);
        routes.MapDelete("/v1/groups/{group}", ToLeader(WithoutQuery(groups.HandleDeleteAsync)));
        routes.MapPost("/v1/groups/{group}/commits", ToLeader(WithoutQuery(groups.HandleCommitAsync)));
        routes.MapPost("/v1/groups/{group}/attempts", ToLeader(WithoutQuery(attempts.HandleAsync)));
        routes.MapPost("/v1/groups/{group}/reset", ToLeader(WithoutQuery(groups.HandleResetAsync)));
        routes.MapPost("/v1/groups/{group}/pause", ToLeader(WithoutQuery(context => groups.HandlePauseAsync(context, true))));
        routes.MapPost("/v1/groups/{group}/resume", ToLeader(WithoutQuery(context => groups.HandlePauseAsync(context, false))));
        routes.MapPost("/v1/groups/{group}/limit", ToLeader(WithoutQuery(groups.HandleLimitAsync)));
        routes.MapGet("/v1/groups/{group}/jobs", jobs.HandleListAsync);
        routes.MapPost("/v1/groups/{group}/jobs/status", jobs.HandleStatusAsync);
        routes.MapGet("/v1/groups/{group}/jobs/lines", ToLeader(services.Create<FollowEndpoint>().HandleAsync));
        routes.MapPost("/v1/groups/{group}/jobs/cancel", ToLeader(WithoutQuery(jobs.HandleCancelAsync)));
        routes.MapPost("/v1/groups/{group}/jobs/retry", ToLeader(WithoutQuery(jobs.HandleRetryAsync)));
        routes.MapPut("/v1/groups/{group}/members/{member}", ToLeader(WithoutQuery(members.HandleJoinAsync)));
        routes.MapPost("/v1/groups/{group}/members/{member}/heartbeat", ToLeader(members.HandleHeartbeatAsync));
        routes.MapPost("/v1/groups/{group}/members/{member}/leases", ToLeader(leases.HandleAsync));
        routes.MapDelete("/v1/groups/{group}/members/{member}", ToLeader(members.HandleLeaveAsync));
    }

    private void MapQueues(IEndpointRouteBuilder routes)
    {
        var publish = services.Create<PublishEndpoint>();
        var queues = services.Create<QueuesEndpoint>(publish);
        routes.MapGet("/v1/queue-history", services.Create<QueueHistoryEndpoint>().HandleAsync);
        routes.MapGet("/v1/queues/{group}", ToLeader(WithoutQuery(queues.HandleDescribeAsync)));
        routes.MapPut("/v1/queues/{group}", ToLeader(queues.HandleDeclareAsync));
        routes.MapPatch("/v1/queues/{group}", ToLeader(WithoutQuery(queues.HandleAlterAsync)));
        routes.MapPost("/v1/queues/{group}/jobs", ToLeader(queues.HandleStartAsync)).WithMetadata(kinds.Publish);
        routes.MapGet("/v1/jobs", services.Create<RunJobsEndpoint>().HandleAsync);
        var search = services.Create<JobSearchEndpoint>();
        routes.MapGet("/v1/jobs/causes", search.HandleCausesAsync);
        routes.MapGet("/v1/jobs/search", search.HandleSearchAsync);
    }

    private void MapFaults(IEndpointRouteBuilder routes)
    {
        var faults = services.Create<FaultEndpoint>();
        routes.MapGet("/v1/faults", faults.HandleListAsync);
        routes.MapPost("/v1/faults", WithoutQuery(faults.HandleAddAsync));
        routes.MapDelete("/v1/faults", WithoutQuery(faults.HandleClearAsync));
        routes.MapPost("/v1/faults/{id}/release", WithoutQuery(faults.HandleReleaseAsync));
    }

    private void MapQuotas(IEndpointRouteBuilder routes)
    {
        var quotas = services.Create<QuotasEndpoint>();
        routes.MapGet("/v1/quotas", WithoutQuery(quotas.HandleListAsync));
        routes.MapPatch("/v1/quotas/{name}", ToLeader(WithoutQuery(quotas.HandleSetAsync)));
        routes.MapPost("/v1/quotas/{name}/release", ToLeader(WithoutQuery(quotas.HandleReleaseAsync)));
    }

    /// <summary>Remote management of this node.</summary>
    private void MapControl(IEndpointRouteBuilder routes)
    {
        var control = services.Create<ControlEndpoint>();
        routes.MapPost("/v1/bootstrap", services.Create<BootstrapEndpoint>().HandleAsync);
        routes.MapPost("/v1/nodes/{id}/stop", control.HandleStopAsync);
        routes.MapPost("/v1/nodes/{id}/restart", control.HandleRestartAsync);
        routes.MapGet("/v1/nodes/{id}/log", services.Create<LogEndpoint>().HandleAsync);
    }

    /// <summary>The nodes, how they are, and the description of all of this.</summary>
    private void MapCluster(IEndpointRouteBuilder routes)
    {
        var nodes = services.Create<NodesEndpoint>();
        var leader = services.Create<LeaderEndpoint>();
        var status = services.Create<StatusEndpoint>();
        var time = services.Create<TimeEndpoint>();
        var health = services.Create<HealthEndpoints>();
        var messages = services.Create<PeerMessagesEndpoint>();
        var certificate = services.Create<CertificateEndpoint>();
        var isolation = services.Create<IsolationEndpoint>();
        var reload = services.Create<ReloadEndpoint>();
        var backup = services.Create<BackupEndpoint>();
        var tokens = services.Create<TokensEndpoint>();
        routes.MapGet("/v1/nodes", WithoutQuery(nodes.HandleListAsync));
        routes.MapPost("/v1/nodes", ToLeader(WithoutQuery(nodes.HandleAddAsync)));
        routes.MapDelete("/v1/nodes/{id}", ToLeader(WithoutQuery(nodes.HandleRemoveAsync)));
        routes.MapPost("/v1/leader", ToLeader(WithoutQuery(leader.HandleMoveAsync)));
        routes.MapPost("/v1/reclaim", ToLeader(WithoutQuery(services.Create<ReclaimEndpoint>().HandleAsync)));
        routes.MapGet("/v1/clients", WithoutQuery(services.Create<ClientsEndpoint>().HandleAsync));
        routes.MapGet("/v1/token", WithoutQuery(tokens.HandleOwnAsync));
        routes.MapGet("/v1/tokens", WithoutQuery(tokens.HandleListAsync));
        routes.MapPost("/v1/tokens", WithoutQuery(tokens.HandleCreateAsync));
        routes.MapDelete("/v1/tokens/{name}", tokens.HandleRevokeAsync);
        routes.MapPost("/v1/tokens/{name}/rotate", WithoutQuery(tokens.HandleRotateAsync));
        routes.MapGet("/v1/status", WithoutQuery(status.HandleAsync));
        routes.MapGet("/v1/time", WithoutQuery(time.HandleAsync));
        routes.MapPost("/v1/time/sync", WithoutQuery(time.HandleSyncAsync));
        routes.MapPost("/v1/time/rewind", ToLeader(WithoutQuery(services.Create<RewindEndpoint>().HandleAsync)));
        routes.MapGet("/v1/time/stats", WithoutQuery(time.HandleStatisticsAsync));
        routes.MapGet("/v1/peer-messages", messages.HandleAsync);
        routes.MapGet("/v1/raft-events", services.Create<RaftEventsEndpoint>().HandleAsync);
        routes.MapGet("/v1/certificate", WithoutQuery(certificate.HandleGetAsync));
        routes.MapPut("/v1/certificate", WithoutQuery(certificate.HandlePutAsync));
        routes.MapGet("/v1/isolation", WithoutQuery(isolation.HandleShowAsync));
        routes.MapPut("/v1/isolation", WithoutQuery(isolation.HandleCutAsync));
        routes.MapDelete("/v1/isolation", WithoutQuery(isolation.HandleHealAsync));
        routes.MapPut("/v1/slowdown", WithoutQuery(isolation.HandleSlowAsync));
        routes.MapPut("/v1/skew", WithoutQuery(isolation.HandleSkewAsync));
        routes.MapPost("/v1/reload", reload.HandleAsync);
        routes.MapGet("/v1/backup", ToLeader(backup.HandleAsync));
        routes.MapPut("/v1/backup/schedule", services.Create<BackupReportEndpoint>().HandleAsync);
        routes.MapGet("/healthz", HealthEndpoints.HandleHealthAsync);
        routes.MapGet("/readyz", health.HandleReadyAsync);
        routes.MapGet("/metrics", services.Create<MetricsEndpoint>().HandleAsync);
        routes.MapGet("/openapi.json", OpenApiEndpoint.HandleAsync);
    }

    private void MapSchedules(IEndpointRouteBuilder routes)
    {
        var schedules = services.Create<SchedulesEndpoint>();
        routes.MapGet("/v1/schedules", ToLeader(WithoutQuery(schedules.HandleListAsync)));
        routes.MapPut("/v1/schedules/{schedule}", ToLeader(WithoutQuery(schedules.HandlePutAsync)));
        routes.MapDelete("/v1/schedules/{schedule}", ToLeader(WithoutQuery(schedules.HandleRemoveAsync)));
        routes.MapPost("/v1/schedules/{schedule}/pause", ToLeader(WithoutQuery(schedules.HandlePauseAsync)));
        routes.MapPost("/v1/schedules/{schedule}/resume", ToLeader(WithoutQuery(schedules.HandleResumeAsync)));
        routes.MapPost("/v1/schedules/{schedule}/run", ToLeader(schedules.HandleRunAsync));
    }

    private void MapTransactions(IEndpointRouteBuilder routes)
    {
        var transactions = services.Create<TransactionsEndpoint>();
        var publish = services.Create<TransactionalPublishEndpoint>();
        routes.MapGet("/v1/transactions", ToLeader(WithoutQuery(transactions.HandleListAsync)));
        routes.MapDelete("/v1/transactions/{number}", ToLeader(WithoutQuery(transactions.HandleAbortAsync)));
        routes.MapPost("/v1/transactions/{id}/init", ToLeader(publish.HandleInitAsync));
        routes.MapPost("/v1/transactions/{id}/commit", ToLeader(publish.HandleCommitAsync)).WithMetadata(kinds.PublishBatches);
    }

    /// <summary>What only the leader can answer, always or where it is asked for; a test holds it against the API's description.</summary>
    private RequestDelegate ToLeader(RequestDelegate handle) => forwarder.ToLeader(handle);

    /// <summary>A parameter that nobody reads would be ignored, and who sent it would not know.</summary>
    private static RequestDelegate WithoutQuery(RequestDelegate handle) => context =>
    {
        Query.AllowOnly(context.Request);
        return handle(context);
    };
}

/// <summary>
/// HEAD wherever GET is (RFC 9110, 9.3.2), as load balancers and uptime monitors ask. The server leaves out the body; what has no
/// end, or costs much, ends behind its headers.
/// </summary>
internal static class HeadRequests
{
    /// <summary>Where to map paths: those that know GET know HEAD too.</summary>
    public static IEndpointRouteBuilder MapAlong(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder paths = routes.MapGroup("");
        ((IEndpointConventionBuilder)paths).Add(path =>
        {
            if (path.Metadata.OfType<HttpMethodMetadata>().Any(each => each.HttpMethods is ["GET"]))
            {
                path.Metadata.Add(new HttpMethodMetadata([HttpMethods.Get, HttpMethods.Head]));
            }
        });
        return paths;
    }

    /// <summary>Whether nobody will see the body.</summary>
    public static bool IsHead(HttpResponse response) => HttpMethods.IsHead(response.HttpContext.Request.Method);
}
