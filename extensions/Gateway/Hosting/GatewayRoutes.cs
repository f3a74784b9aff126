using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Wiber.Gateway.Assets;
using Wiber.Gateway.Cluster;
using Wiber.Gateway.Conversations;
using Wiber.Gateway.Importing;
using Wiber.Gateway.Live;
using Wiber.Gateway.Live.Feeds;
using Wiber.Gateway.Logs;
using Wiber.Gateway.Proxy;
using Wiber.Gateway.Security;

namespace Wiber.Gateway.Hosting;

/// <summary>The gateway's routes. Each gets the caller's <see cref="GatewayScope"/>, and no other access to the cluster.</summary>
internal sealed class GatewayRoutes(WebApplication app, GatewayScope admins, ILoggerFactory loggers)
{
    public void Map()
    {
        // Compatible with ds_messaging.
        Post("/dm/{convo}", scope => scope.Conversations.HandlePublishAsync);
        Get("/dm/{convo}/history", scope => scope.Conversations.HandleHistoryAsync);
        Get("/ws/{convo}", scope => new ConversationSocket(scope.Gateway).HandleAsync);
        Get("/cluster/nodes", scope => new ClusterEndpoint(scope.Gateway).HandleNodesAsync);

        // These use the files and processes of this machine, which no node protects.
        Get("/ws/node/{id}/logs", scope => new NodeLogSocket(scope.Gateway.RequireAdmin()).HandleAsync);
        Post("/cluster/start", scope => new ClusterEndpoint(scope.Gateway.RequireAdmin()).HandleStartAsync);
        Post("/cluster/stop", scope => new ClusterEndpoint(scope.Gateway.RequireAdmin()).HandleStopAsync);
        Post("/cluster/node/{id}/{action}", scope => new NodeActionEndpoint(scope.Gateway.RequireAdmin()).HandleAsync);

        // Only for the dashboard, and not part of the API.
        Get("/live", scope => scope.Live.HandleAsync);
        Get("/live/jobs", scope => new JobsEndpoint(scope.Gateway).HandleRunAsync);
        Post("/live/jobs/{action}", scope => new JobChangeEndpoint(scope.Gateway).HandleAsync);
        Get("/live/causes", scope => new JobsEndpoint(scope.Gateway).HandleCausesAsync);
        Get("/live/search", scope => new JobsEndpoint(scope.Gateway).HandleSearchAsync);
        Get("/live/clients", scope => new ClientsFeed(scope.Gateway).HandleAsync);
        Get("/live/duration", _ => DurationEndpoint.HandleAsync);
        Post("/live/rights", scope => new RightsEndpoint(scope.Gateway).HandleAsync);
        Get("/live/topics/{topic}", scope => new TopicEndpoint(scope.Gateway).HandleAsync);
        Get("/live/schedules", scope => scope.Schedules.HandleAsync);
        Get("/live/groups/{group}", scope => scope.Hub.Groups.HandleGroupAsync);
        Get("/live/groups/{group}/jobs", scope => new JobsEndpoint(scope.Gateway).HandleListAsync);
        Post("/live/job", scope => new JobsEndpoint(scope.Gateway).HandleJobAsync);
        Post("/live/job-output", scope => new JobsEndpoint(scope.Gateway).HandleOutputAsync);

        Get("/cluster/problems", scope => scope.Hub.Problems.HandleAsync);
        Get("/cluster/topics", scope => scope.Hub.Topics.HandleSearchAsync);
        Get("/cluster/groups", scope => scope.Hub.Groups.HandleSearchAsync);
        Get("/cluster/groups/{group}/lag", scope => scope.Lags.HandleAsync);
        Get("/cluster/groups/{group}/oldest", scope => new OldestJobEndpoint(scope.Gateway).HandleAsync);
        Get("/cluster/dead-letters", scope => scope.DeadLetters.HandleSummaryAsync);
        Get("/cluster/dead-letters/{topic}", scope => scope.DeadLetters.HandleListAsync);
        Post("/cluster/dead-letters/{topic}/{action}", scope => scope.DeadLetters.HandleActionAsync);
        Post("/cluster/import/{topic}", scope => new ImportEndpoint(scope.Gateway).HandleAsync);
        app.Map("/v1/{**path}", InScope(scope => new ApiProxy(scope.Gateway).HandleAsync));

        var assets = new AssetEndpoint(AssetTable.OfDashboard());
        app.MapMethods("/healthz", [HttpMethods.Get, HttpMethods.Head], context => context.Response.WriteAsync("ok\n", context.RequestAborted));
        Get("/", _ => assets.HandleAsync);
        Get("/assets/{**path}", _ => assets.HandleAsync);
    }

    private void Get(string path, Func<GatewayScope, RequestDelegate> select) =>
        app.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], InScope(select));

    private void Post(string path, Func<GatewayScope, RequestDelegate> select) => app.MapPost(path, InScope(select));

    private RequestDelegate InScope(Func<GatewayScope, RequestDelegate> select) => context => select(ScopeOf(context))(context);

    private GatewayScope ScopeOf(HttpContext context) =>
        admins.Gateway.Security.Tokens is not null && context.Features.GetRequiredFeature<GatewayLogin>() is { IsAdmin: false } login
            ? login.OpenScope(admins.Gateway, loggers)
            : admins;
}
