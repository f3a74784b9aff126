using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Wiber.Admin.Logs;
using Wiber.Admin.Queues;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;
using Wiber.Gateway.Live.Feeds;
using Wiber.Gateway.Live.Streams;
using Wiber.Gateway.Sockets;

namespace Wiber.Gateway.Live;

/// <summary>One page: the feeds it watches, and the topics and logs it follows.</summary>
internal sealed class LiveSession : IAsyncDisposable
{
    private readonly GatewayContext _gateway;
    private readonly LiveHub _hub;
    private readonly Outbox _outbox = new();
    private readonly FollowedStreams _streams;

    public LiveSession(GatewayContext gateway, LiveHub hub, ILogger logger)
    {
        _gateway = gateway;
        _hub = hub;
        _streams = new FollowedStreams(_outbox, logger, gateway.Ending);
    }

    /// <summary>Sends what there is until it is cancelled.</summary>
    public async Task SendAsync(TextSocket socket, CancellationToken cancellationToken)
    {
        while (true)
        {
            await socket.SendAsync(await _outbox.TakeAsync(cancellationToken), cancellationToken);
        }
    }

    /// <summary>Does what the page asks for.</summary>
    public async Task ReceiveAsync(byte[] text, CancellationToken cancellationToken)
    {
        LiveCommand? command;
        try
        {
            command = JsonSerializer.Deserialize(text, GatewayJsonContext.Default.LiveCommand);
        }
        catch (JsonException error)
        {
            await TellAsync(null, $"the command is not JSON of the expected form: {error.Message}", cancellationToken);
            return;
        }

        switch (command)
        {
            case { Type: "watch", Feeds: { } feeds }:
                _hub.Set(_outbox, feeds);
                break;
            case { Type: "follow", Id: { Length: > 0 } id }:
                await FollowAsync(id, command, cancellationToken);
                break;
            case { Type: "unfollow", Id: { Length: > 0 } id }:
                await _streams.EndAsync(id);
                break;
            default:
                await TellAsync(
                    command?.Id,
                    "the command type must be watch, follow or unfollow, and follow and unfollow require an id", cancellationToken);
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _hub.Set(_outbox, []);
        await _streams.DisposeAsync();
        _outbox.Dispose();
    }

    private async Task FollowAsync(string id, LiveCommand command, CancellationToken cancellationToken)
    {
        if (command.Node is not null && _gateway.Denial is { } denial)
        {
            await TellAsync(id, denial, cancellationToken);
            return;
        }

        Func<CancellationToken, Task>? run =
            command.Topic is { Length: > 0 } ? new TopicStream(_gateway, _outbox, id, command).RunAsync
            : command.Job is { } job ? new JobStream(_gateway, _outbox, id, job).RunAsync
            : command.Node is { } node && _gateway.Cluster.FindNode(node) is { } found
                ? new NodeLogStream(new NodeLog(found, () => _gateway.Client), _outbox, id, command.Tail ?? 0).RunAsync
            : null;
        if (run is null || !await _streams.BeginAsync(id, run))
        {
            await TellAsync(
                id,
                "cannot follow: the command specifies no topic, job or known node, "
                + "or this connection has reached its limit of streams",
                cancellationToken);
        }
    }

    private Task TellAsync(string? id, string detail, CancellationToken cancellationToken) =>
        _outbox.AddAsync(new NoticeFrame(id, detail).ToJson(), cancellationToken);
}

/// <summary><c>/live</c>: the one WebSocket of a page.</summary>
internal sealed class LiveEndpoint(GatewayContext gateway, LiveHub hub, ILogger<LiveEndpoint> logger)
{
    public async Task HandleAsync(HttpContext context)
    {
        SocketSession.Require(context);
        await using var session = new LiveSession(gateway, hub, logger);
        await SocketSession.RunAsync(context, gateway, session.SendAsync, session.ReceiveAsync);
    }
}

/// <summary>The feeds of the dashboard: each looks at the cluster once for all pages that show it.</summary>
internal sealed class LiveHub
{
    private readonly Dictionary<string, FeedLoop> _feeds;

    public LiveHub(GatewayContext gateway, GroupLags lags, ILogger<LiveHub> logger)
    {
        var topics = new TopicWatch(gateway.Poller, gateway.Ending);
        var owners = new OwnTopicsCache(gateway.Poller);
        Topics = new TopicsFeed(topics, owners);
        Groups = new GroupsFeed(gateway, lags);
        Problems = new ProblemsFeed(gateway);
        ILiveFeed[] feeds =
        [
            new StateFeed(gateway, topics), Topics, Groups, Problems, new TimeFeed(gateway),
            new OrderingFeed(gateway), new DeliveriesFeed(gateway, topics, owners), new PeerMessagesFeed(gateway),
            new ClientsFeed(gateway), new RaftEventsFeed(gateway),
        ];
        _feeds = feeds.ToDictionary(feed => feed.Name, feed => new FeedLoop(feed, logger, gateway.Ending));
    }

    public TopicsFeed Topics { get; }

    public GroupsFeed Groups { get; }

    public ProblemsFeed Problems { get; }

    /// <summary>Begins to remember what pages show of the past.</summary>
    public void Start()
    {
        foreach (FeedLoop feed in _feeds.Values)
        {
            feed.Start();
        }
    }

    /// <summary>Lets a page have exactly these feeds from now on; names that are unknown count for nothing.</summary>
    public void Set(Outbox page, IReadOnlyCollection<string> names)
    {
        foreach ((string name, FeedLoop feed) in _feeds)
        {
            if (names.Contains(name))
            {
                feed.Add(page);
            }
            else
            {
                feed.Remove(page);
            }
        }
    }
}

/// <summary>
/// What is on its way to one page. Of a feed only the newest frame counts, so a slow page misses some and never falls behind; the
/// pieces of a stream come all and in order, and who makes them waits while there are too many. For any number of writers and one
/// reader.
/// </summary>
internal sealed class Outbox : IDisposable
{
    private const int StreamFramesMax = 32;

    private readonly Lock _sync = new();
    private readonly Queue<(string? Feed, byte[]? Frame)> _order = new();
    private readonly Dictionary<string, byte[]> _newest = [];
    private readonly SemaphoreSlim _ready = new(0);
    private readonly SemaphoreSlim _room = new(StreamFramesMax, StreamFramesMax);

    /// <summary>Puts a feed's newest frame in the place of one that has not gone out.</summary>
    public void Replace(string feed, byte[] frame)
    {
        lock (_sync)
        {
            bool waits = _newest.ContainsKey(feed);
            _newest[feed] = frame;
            if (waits)
            {
                return;
            }

            _order.Enqueue((feed, null));
        }

        _ready.Release();
    }

    /// <summary>Adds a piece of a stream, after a wait if the page is behind.</summary>
    public async Task AddAsync(byte[] frame, CancellationToken cancellationToken)
    {
        await _room.WaitAsync(cancellationToken);
        lock (_sync)
        {
            _order.Enqueue((null, frame));
        }

        _ready.Release();
    }

    /// <summary>Takes what goes out next, after a wait if there is nothing.</summary>
    public async Task<byte[]> TakeAsync(CancellationToken cancellationToken)
    {
        await _ready.WaitAsync(cancellationToken);
        lock (_sync)
        {
            (string? feed, byte[]? frame) = _order.Dequeue();
            if (feed is null)
            {
                _room.Release();
                return frame!;
            }

            _newest.Remove(feed, out byte[]? newest);
            return newest!;
        }
    }

    public void Dispose()
    {
        _ready.Dispose();
        _room.Dispose();
    }
}
