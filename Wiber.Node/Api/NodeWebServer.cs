using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Compatibility.Chat;
using Wiber.Node.Api.Compatibility.Lines;
using Wiber.Node.Api.Compatibility.Seeds;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Topics;
using Wiber.Node.Api.Watching;
using Wiber.Node.Peers;

namespace Wiber.Node.Api;

/// <summary>What a request goes through on its way to an endpoint, and who serves the ports that are not HTTP's.</summary>
internal static class NodeWebServer
{
    public static NodeServer Build(
        NodeContext node,
        IReadOnlyList<IPAddress> addresses,
        PeerEndpoint streams,
        PeerClient peers,
        INodeLifetime lifetime,
        ILoggerFactory loggers)
    {
        ILogger logger = loggers.CreateLogger(node.Node.Id);
        var guard = new ConnectionGuard(node.Limits.Files, logger)
        {
            AdminPorts = node.Tokens is null ? default((int?, int?)) : (node.Node.Port, node.Node.KafkaPort),
        };
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(loggers);
        builder.Services.AddRoutingCore();
        var gate = new ReadGate(node.Loop, node.Leadership, node.Applier, node.Stopping);
        LogProposer proposer = node.Proposer;
        var publisher = new Publisher(node.Broker, node.Settings, node.Admission, proposer, gate, node.Delays);
        var relay = new RelayPublisher(node, publisher, gate);
        var linePublisher = new LinePublisher(relay);
        var lines = new ConnectionServer(node, client => new LineSession(client, node, gate, linePublisher));
        var chat = new ConnectionServer(node, client => new ChatSession(client, node, gate, relay));

        var topicChanges = new TopicChanges(node.Broker, node.Leadership, node.Settings, proposer, gate, node.Delays, node.Stopping);
        KafkaPort? kafka = node.Node.KafkaPort is null
            ? null
            : new KafkaPort(node, publisher, topicChanges, peers, gate, logger);

        var cluster = new ClusterGate(node);

        // The fast path has no authentication or TLS, so either one disables it.
        var kinds = new RequestKinds();
        PublishFastPath? fastPath = node.Security is { Tokens: null, Tls: null } ? new PublishFastPath(node, cluster, publisher, kinds.Publish) : null;

        // The server takes the transport that was added last.
        guard.CheckRoomFor(node.Limits.Options.ConnectionsMax);
        builder.WebHost.UseKestrelCore();
        builder.Services.AddSingleton<IConnectionListenerFactory>(
            services => new ClientTransport(
                guard, services.GetRequiredService<IMemoryPoolFactory<byte>>(), node.Node.Port, fastPath));
        builder.WebHost.ConfigureKestrel(options =>
        {
            var listeners = new Listeners(options, addresses, node.Security.Tls, node.Clients);
            listeners.AddHttp(node.Node, node.Limits, CreateReserve(node, ConnectionReserve.ConnectionsMax));
            listeners.AddRaw(node.Node.LinePort, "lines", node.Limits.LineConnections, lines.HandleAsync);
            listeners.AddRaw(node.Node.ChatPort, "chat", node.Limits.ChatConnections, chat.HandleAsync);
            if (kafka is not null)
            {
                ConnectionReserve? reserve = CreateReserve(node, ConnectionReserve.KafkaConnectionsMax);
                listeners.AddRaw(node.Node.KafkaPort, "kafka", node.Limits.KafkaConnections, kafka.Connections.HandleAsync, reserve);
            }
        });

        WebApplication app = builder.Build();
        var changes = new MemberChanges(node, peers);
        IApplicationBuilder ofPeers = ((IApplicationBuilder)app).New();
        PeerRoutes.Map(ofPeers, node, PeerGate.Of(node.Security, logger), streams, changes, kafka);
        var peerServer = new PeerServer(
            new PeerServerOptions(
                addresses,
                node.Node.PeerPort,
                node.Security.Tls,
                node.Limits.PeerConnections,
                connection => guard.MayStay(connection, isOfNode: true),
                ofPeers.Build(),
                streams),
            logger);

        app.Use(FastPathConnection.TrackResponses);
        app.Use(BeginElsewhere);
        app.UseMiddleware<LingeringClose>();

        // What was asked for is known before it is counted.
        app.UseRouting();
        app.UseMiddleware<RequestMeter>(kinds);
        app.UseMiddleware<ProblemMiddleware>(node);
        if (node.Security.Tokens is null)
        {
            app.UseMiddleware<HostGate>(node.Settings);
        }

        // The seeds' paths have the same rule with an answer of their own.
        app.Use(PageAccess.HandleAsync);
        app.UseWebSockets();
        app.Use(cluster.CheckAsync);
        app.Use(RetirementGate.Of(node.Retirement));
        app.Use(node.VersionGate.Hold);
        app.UseMiddleware<AccessGate>(node);
        app.Use(cluster.ListMembersAsync);
        app.Use(ConnectedClients.NoteRequest);
        var forwarder = new LeaderForwarder(node, cluster);
        app.Use(forwarder.ToMembers().HandleAsync);
        app.Use(forwarder.CreateProgressReporter().HandleAsync);
        app.Use(StalledReads.MarkResponses(node.Stall));
        app.UseMiddleware<PackedBody>();
        var routes = new ClientRoutes(node, proposer, gate, kinds, forwarder);
        var horizon = new LogHorizon(node.Loop, node.Broker, node.Cluster.Raft.ElectionTimeoutMsMax, node.Clocks);
        var ordered = new OrderedReads(horizon, node.Limits.OrderedBytes);
        node.Metrics.Add(
            [.. kinds.Metrics, .. KafkaMeter.MetricsOf(kafka?.Meters ?? []), .. LimitMetrics.Of(node.Limits, node.Admission.Limits)]);
        node.Metrics.Add(QuotaMetrics.Of(node.Broker, node.Admission.Quotas));
        IEndpointRouteBuilder paths = HeadRequests.MapAlong(app);
        routes.MapMessages(paths, publisher, ordered);
        routes.MapTopics(paths, topicChanges);
        routes.MapGroups(paths, publisher, topicChanges);
        routes.MapQueues(paths, publisher, topicChanges);
        routes.MapControl(paths, lifetime);
        routes.MapQuotas(paths, topicChanges);
        routes.MapCluster(paths, changes, logger);
        if (node.Cluster.Compatibility.SeedsApi)
        {
            SeedsApi.Map(paths, node, publisher, gate, ordered, forwarder);
        }

        app.Lifetime.ApplicationStopped.Register(relay.Dispose);
        app.Lifetime.ApplicationStopped.Register(topicChanges.Dispose);
        app.Lifetime.ApplicationStopped.Register(forwarder.Dispose);
        return new NodeServer(app, peerServer, kafka);
    }

    private static ConnectionReserve? CreateReserve(NodeContext node, int connectionsMax) =>
        node.Tokens is null ? null : new ConnectionReserve(node.Limits.Files, node.Clients, connectionsMax);

    /// <summary>
    /// Threads that serve another node, or the disk, tell clients what became of their messages. A client that has sent its next request
    /// already must not keep them with that.
    /// </summary>
    private static RequestDelegate BeginElsewhere(RequestDelegate next)
    {
        return context => Thread.CurrentThread.IsThreadPoolThread || ClientSocket.Serves(context) ? next(context) : YieldAsync(context);

        async Task YieldAsync(HttpContext context)
        {
            await Task.Yield();
            await next(context);
        }
    }
}

/// <summary>Serves clients and other nodes, each on ports of their own.</summary>
internal sealed class NodeServer(WebApplication clients, PeerServer peers, KafkaPort? kafka) : IAsyncDisposable
{
    private KafkaPort? _kafka = kafka;

    /// <summary>What clients may ask.</summary>
    public IEndpointRouteBuilder Routes => clients;

    /// <summary>Listens on all ports.</summary>
    /// <exception cref="IOException">A port of clients is taken.</exception>
    /// <exception cref="SocketException">That of the other nodes is, or an address is not of this machine.</exception>
    public async Task StartAsync()
    {
        peers.Start();
        _kafka?.Start();
        await clients.StartAsync();
    }

    /// <summary>Ends with the clients: what is under way for them needs the other nodes.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await clients.StopAsync(cancellationToken);
        await EndKafkaAsync();
        await peers.DisposeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await clients.DisposeAsync();
        await EndKafkaAsync();
        await peers.DisposeAsync();
    }

    private ValueTask EndKafkaAsync() => Interlocked.Exchange(ref _kafka, null)?.DisposeAsync() ?? ValueTask.CompletedTask;
}
