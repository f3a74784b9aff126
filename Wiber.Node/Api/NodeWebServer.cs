using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Wiber.Client.Configuration;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Cluster;
using Wiber.Node.Api.Compatibility.Chat;
using Wiber.Node.Api.Compatibility.Lines;
using Wiber.Node.Api.Compatibility.Seeds;
using Wiber.Node.Api.Connections;
using Wiber.Node.Api.Faults;
using Wiber.Node.Api.Forwarding;
using Wiber.Node.Api.Jobs;
using Wiber.Node.Api.Json;
using Wiber.Node.Api.Kafka;
using Wiber.Node.Api.Limits;
using Wiber.Node.Api.Ordering;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Publishing;
using Wiber.Node.Api.Quotas;
using Wiber.Node.Api.Reading;
using Wiber.Node.Api.Schedules;
using Wiber.Node.Api.Security;
using Wiber.Node.Api.Tokens;
using Wiber.Node.Api.Topics;
using Wiber.Node.Api.Watching;
using Wiber.Node.Metrics;
using Wiber.Node.Peers;
using Wiber.Platform.Security.Accounts;

namespace Wiber.Node.Api;

/// <summary>Builds the listeners of all ports, and the middleware that an HTTP request passes.</summary>
internal sealed class NodeWebServer(
    IServiceProvider services, ClusterConfig cluster, NodeConfig node, NodeSecurity security, NodeLimits limits, SessionServices sessions,
    RequestKinds kinds, ClusterGate clusterGate, LeaderForwarder forwarder, MetricRegistry metrics, IPAddress[] addresses, ILogger logger)
{
    private readonly KafkaPort? _kafka = node.KafkaPort is null ? null : services.Create<KafkaPort>();
    private readonly ConnectionGuard _guard = new(limits.Files, logger)
    {
        AdminPorts = security.Tokens is null ? default((int?, int?)) : (node.Port, node.KafkaPort),
    };

    private QuotaControl Quotas => sessions.Admission.Quotas;

    /// <param name="addNodeServices">Registers the services of the layers below the API.</param>
    /// <param name="addresses">The addresses to listen on.</param>
    public static NodeServer Build(Action<IServiceCollection> addNodeServices, IPAddress[] addresses)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        addNodeServices(builder.Services);
        AddSharedServices(builder.Services).AddRoutingCore().AddSingleton(services => services.Create<NodeWebServer>([addresses]));

        // Kestrel uses the transport that was added last.
        builder.Services.AddSingleton<IConnectionListenerFactory>(services => services.GetRequiredService<NodeWebServer>().CreateTransport());
        builder.Services.AddOptions<KestrelServerOptions>().Configure<NodeWebServer>((options, server) => server.Listen(options));
        WebApplication app = builder.Build();
        return app.Services.GetRequiredService<NodeWebServer>().Map(app);
    }

    /// <summary>The container disposes these services with the server.</summary>
    private static IServiceCollection AddSharedServices(IServiceCollection services) => services
        .AddSingleton<LogProposer>().AddSingleton<TopicResolver>().AddSingleton<QueueResolver>().AddSingleton<Publisher>()
        .AddSingleton<RelayPublisher>().AddSingleton<ProducerIds>()
        .AddSingleton<TopicChanges>().AddSingleton<MemberChanges>().AddSingleton<TokenChanges>()
        .AddSingleton<QueueStepRunner>().AddSingleton<DeadJobSender>().AddSingleton<Jobs.Delayed.DelayedMessages>()
        .AddSingleton<JobSteering>().AddSingleton<JobScanGate>()
        .AddSingleton<FailedJobReader>()
        .AddSingleton(provider => provider.Create<FaultTable>(TimeProvider.System)).AddSingleton<FaultPoints>().AddSingleton<FaultGossip>()
        .AddSingleton<PublishInterceptor>().AddSingleton<CommitInterceptor>().AddSingleton<DeliveryInterceptor>()
        .AddSingleton<MemberEviction>().AddSingleton<FaultEffects>()
        .AddSingleton<StorageStatusReader>().AddSingleton<WorkStatusReader>().AddSingleton<InjectedFaults>().AddSingleton<RetiredPeers>()
        .AddSingleton<ClusterGate>().AddSingleton<LeaderForwarder>().AddSingleton<RequestKinds>().AddSingleton<SessionServices>()
        .AddSingleton<Func<Caller, ScheduleJsonWriter>>(provider => caller => provider.Create<ScheduleJsonWriter>(caller))
        .AddSingleton(provider => new OrderedReads(
            provider.Create<LogHorizon>(provider.GetRequiredService<ClusterConfig>().Raft.ElectionTimeoutMsMax),
            provider.GetRequiredService<NodeLimits>().OrderedBytes));

    private ClientTransport CreateTransport()
    {
        // The fast path has no authentication or TLS, so either one disables it.
        PublishFastPath? fastPath = security is { Tokens: null, Tls: null } ? services.Create<PublishFastPath>(kinds.Publish) : null;
        _guard.CheckRoomFor(limits.Options.ConnectionsMax);
        return new ClientTransport(
            _guard, services.GetRequiredService<IMemoryPoolFactory<byte>>(), node.Port, fastPath, AccountRule.ForClients(cluster, node));
    }

    private void Listen(KestrelServerOptions options)
    {
        RelayPublisher relay = services.GetRequiredService<RelayPublisher>();
        var linePublisher = new LinePublisher(relay);
        var lines = new ConnectionServer(sessions.Fatal, client => new LineSession(client, sessions, linePublisher));
        var chat = new ConnectionServer(sessions.Fatal, client => new ChatSession(client, sessions, relay));
        var listeners = new Listeners(options, addresses, security.Tls, Quotas.Clients);
        listeners.AddHttp(node, limits, CreateReserve(ConnectionReserve.ConnectionsMax));
        listeners.AddRaw(node.LinePort, "lines", limits.LineConnections, lines.HandleAsync);
        listeners.AddRaw(node.ChatPort, "chat", limits.ChatConnections, chat.HandleAsync);
        if (_kafka is not null)
        {
            ConnectionReserve? reserve = CreateReserve(ConnectionReserve.KafkaConnectionsMax);
            listeners.AddRaw(node.KafkaPort, "kafka", limits.KafkaConnections, _kafka.Connections.HandleAsync, reserve);
        }
    }

    private NodeServer Map(WebApplication app)
    {
        PeerServer peers = CreatePeerServer(((IApplicationBuilder)app).New());
        UseMiddleware(app);
        IEndpointRouteBuilder routes = HeadRequests.MapAlong(app);
        new ClientRoutes(services, kinds, forwarder).Map(routes);
        if (cluster.Compatibility.SeedsApi)
        {
            SeedsApi.Map(routes, services, forwarder);
        }

        metrics.Add([.. kinds.Metrics, .. KafkaMeter.MetricsOf(_kafka?.Meters ?? []), .. LimitMetrics.Of(limits, sessions.Admission.Limits)]);
        metrics.Add(QuotaMetrics.Of(sessions.Broker, Quotas));
        return new NodeServer(app, peers, _kafka);
    }

    private PeerServer CreatePeerServer(IApplicationBuilder pipeline)
    {
        services.Create<PeerRoutes>().Map(pipeline, PeerGate.Of(security, logger), _kafka);
        var options = new PeerServerOptions(
            addresses, node.PeerPort, security.Tls, limits.PeerConnections, connection => _guard.MayStay(connection, isOfNode: true),
            pipeline.Build(), services.GetRequiredService<PeerEndpoint>(), AccountRule.ForPeers(cluster, node));
        return new PeerServer(options, logger);
    }

    private void UseMiddleware(WebApplication app)
    {
        app.Use(FastPathConnection.TrackResponses);
        app.Use(YieldToPool);
        app.UseMiddleware<LingeringClose>();

        // The meter counts requests by their route.
        app.UseRouting();
        app.UseMiddleware<RequestMeter>();
        app.UseMiddleware<ProblemMiddleware>();
        if (security.Tokens is null)
        {
            app.UseMiddleware<AccountGate>();
            app.UseMiddleware<HostGate>();
        }

        // The ds_messaging API applies the same rule, with its own response.
        app.Use(PageAccess.HandleAsync);
        app.UseWebSockets();
        app.Use(clusterGate.CheckAsync);
        app.Use(RetirementGate.Of(sessions.Retirement));
        app.Use(sessions.VersionGate.Hold);
        app.UseMiddleware<AccessGate>();
        app.Use(clusterGate.ListMembersAsync);
        app.Use(ConnectedClients.NoteRequest);
        app.Use(sessions.Faults.HandleAsync);
        app.Use(forwarder.ToMembers().HandleAsync);
        app.Use(forwarder.CreateProgressReporter().HandleAsync);
        app.Use(StalledReads.MarkResponses(sessions.Stall));
        app.UseMiddleware<PackedBody>();
    }

    private ConnectionReserve? CreateReserve(int connectionsMax) =>
        security.Tokens is null ? null : new ConnectionReserve(limits.Files, Quotas.Clients, connectionsMax);

    /// <summary>
    /// A peer connection's thread or the storage thread writes the response to a publish. It must not also handle the client's next,
    /// pipelined request.
    /// </summary>
    private static RequestDelegate YieldToPool(RequestDelegate next)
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

    public IServiceProvider Services => clients.Services;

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
