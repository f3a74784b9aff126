using System.Text.Json;
using Wiber.Admin.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Problems;
using Wiber.Client.Processes;
using Wiber.Gateway.Hosting;
using Wiber.Gateway.Live.Documents;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The nodes, who leads, and the points of the charts.</summary>
internal sealed class StateFeed : ILiveFeed
{
    /// <summary>A node of the neighbourhood answers far sooner; one that is halted is not waited for.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(150);

    private readonly GatewayContext _gateway;
    private readonly Dictionary<string, (Uri Address, Patient<NodeStatus> Question)> _nodes = [];
    private readonly Patient<MessageCount> _messages;
    private readonly Lock _sync = new();
    private readonly ClusterHistory _history = new();
    private readonly TopicWatch _topics;

    public StateFeed(GatewayContext gateway, TopicWatch topics)
    {
        _gateway = gateway;
        _topics = topics;
        _messages = new Patient<MessageCount>(CountAsync, Patience);
    }

    public string Name => "state";

    public TimeSpan Interval => TimeSpan.FromMilliseconds(400);

    public TimeSpan? IdleInterval => TimeSpan.FromSeconds(2);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        Task<MessageCount?> counting = _messages.LookAsync(cancellationToken);
        NodeView[] nodes = await Task.WhenAll(_gateway.Cluster.Nodes.Select(node => LookAsync(node, cancellationToken)));
        NodeView[] others = await Task.WhenAll(FindOthers(nodes).Select(member => LookAsync(member, cancellationToken)));
        StateFrame frame = ClusterSummary.Compose(
            _gateway.Cluster.Name, [.. nodes, .. others], await counting, DateTimeOffset.UtcNow);
        lock (_sync)
        {
            _history.Add(frame.Point);
        }

        return JsonSerializer.SerializeToUtf8Bytes(frame with { LimitedToken = _gateway.LimitedToken }, GatewayJsonContext.Default.StateFrame);
    }

    public byte[]? Welcome()
    {
        lock (_sync)
        {
            return JsonSerializer.SerializeToUtf8Bytes(
                new HistoryFrame(_history.ToList()), GatewayJsonContext.Default.HistoryFrame);
        }
    }

    /// <summary>The members that cluster.toml does not name, as the node has them that knows most of the log.</summary>
    private IEnumerable<ClusterMember> FindOthers(NodeView[] nodes) =>
        nodes.Where(node => node.Status?.Members is { Count: > 0 })
            .MaxBy(node => node.Status!.CommitIndex)?.Status!.Members!
            .Where(member => member.Url is not null && _gateway.Cluster.FindNode(member.Id) is null) ?? [];

    private async Task<NodeView> LookAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        Patient<NodeStatus> question = QuestionFor(node.Id, node.ClientUri);
        NodeStatus? status = await question.LookAsync(cancellationToken);
        NodeProcessState process = new NodeProcess(_gateway.Cluster, node).GetVisibleState();

        // A node on another machine has no process here, but it answers.
        NodeRunState state = process.State == NodeRunState.Down && status is not null ? NodeRunState.Up : process.State;
        return new NodeView
        {
            Id = node.Id,
            Url = node.ClientUri.GetLeftPart(UriPartial.Authority),
            Kafka = node.KafkaAddress?.ToString(),
            State = state.ToString().ToLowerInvariant(),
            Pid = _gateway.LimitedToken is null ? process.Pid : null,
            Configured = true,
            SilentMs = question.SilentMs,
            Occupant = question.Failure is { Code: WiberErrorCodes.OtherCluster } other ? other.Detail : null,
            Problem = question.Failure is { Code: "not_ready" } unusable ? unusable.Detail : null,
            Status = status,
        };
    }

    private async Task<NodeView> LookAsync(ClusterMember member, CancellationToken cancellationToken)
    {
        Patient<NodeStatus> question = QuestionFor(member.Id, member.Url!);
        NodeStatus? status = await question.LookAsync(cancellationToken);
        return new NodeView
        {
            Id = member.Id,
            Url = member.Url!.GetLeftPart(UriPartial.Authority),
            State = status is null ? "down" : "up",
            Configured = false,
            SilentMs = question.SilentMs,
            Status = status,
        };
    }

    /// <summary>A node that came back elsewhere is asked there.</summary>
    private Patient<NodeStatus> QuestionFor(string id, Uri address)
    {
        if (!_nodes.TryGetValue(id, out (Uri Address, Patient<NodeStatus> Question) known) || known.Address != address)
        {
            known = (address, new Patient<NodeStatus>(token => _gateway.Poller.GetStatusAsync(address, token), Patience));
            _nodes[id] = known;
        }

        return known.Question;
    }

    private async Task<MessageCount> CountAsync(CancellationToken cancellationToken)
    {
        TopicLook look = await _topics.LookAsync(cancellationToken);
        return new MessageCount(look.Topics.Sum(topic => topic.EndOffset), look.At);
    }
}

/// <summary>Puts together what the nodes say of themselves.</summary>
internal static class ClusterSummary
{
    /// <summary>After that a node that runs counts as silent.</summary>
    private const long SilentAfterMs = 1_000;

    public static StateFrame Compose(string? cluster, IReadOnlyList<NodeView> nodes, MessageCount? messages, DateTimeOffset now)
    {
        // A leader that does not answer any more may have been replaced; it counts while nobody else leads.
        NodeStatus? leader = nodes
            .Where(node => node is { State: "up", Status.Role: "leader" })
            .Select(node => node.Status!)
            .MaxBy(status => status.Term);
        long? termMax = nodes.Max(node => node.Status?.Term);
        // The last status of a silent or suspended node is stale.
        var margin = ClusterMargin.Of(
            [.. nodes.Where(node => node is { State: "up", SilentMs: <= SilentAfterMs, Status: not null }).Select(node => node.Status!)]);
        return new StateFrame
        {
            Cluster = cluster,
            Leader = leader?.Node,
            Term = leader?.Term ?? termMax,
            Margin = new MarginView(margin.Voters, margin.Usable.Length, margin.Copies.Length, margin.Spare),
            Nodes = [.. nodes.Select(node => node with
            {
                Loss = new NodeLoss(margin.LacksMajorityWithout(node.Id), margin.DescribeWithout(node.Id)),
            })],
            Point = new ClusterPoint
            {
                At = now.ToUnixTimeMilliseconds(),
                Published = messages?.Total,
                PublishedAt = messages?.At.ToUnixTimeMilliseconds(),
                CommitP50Ms = leader?.CommitLatency?.P50Ms,
                CommitP99Ms = leader?.CommitLatency?.P99Ms,
                Nodes = [.. nodes.Select(node => Point(node, nodes.Max(each => each.Status?.CommitIndex)))],
            },
        };
    }

    private static NodePoint Point(NodeView node, long? commitIndex) => new()
    {
        Id = node.Id,
        Role = node.State != "up" ? node.State
            : node.SilentMs > SilentAfterMs ? "silent"
            : node.Status?.Role ?? "unknown",
        Term = node.Status?.Term,
        Lag = node.Status is { } status ? Math.Max((commitIndex ?? 0) - status.AppliedIndex, 0) : null,
        OffsetUs = node.Status?.Clock?.WallAheadUs,
        BoundUs = node.Status?.Clock?.BoundUs,
    };
}

/// <summary>Asks all nodes the same at once.</summary>
internal static class NodeQueries
{
    /// <summary>What those say that answer.</summary>
    public static async Task<T[]> AskAllAsync<T>(
        ClusterConfig cluster, Func<Uri, CancellationToken, Task<T>> ask, CancellationToken cancellationToken)
        where T : class
    {
        T?[] answers = await Task.WhenAll(cluster.Nodes.Select(node => AskAsync(node.ClientUri, ask, cancellationToken)));
        return [.. answers.OfType<T>()];
    }

    private static async Task<T?> AskAsync<T>(
        Uri node, Func<Uri, CancellationToken, Task<T>> ask, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await ask(node, cancellationToken);
        }
        catch (WiberApiException)
        {
            // It is not among the answers, which says it.
            return null;
        }
    }
}

/// <summary>How many messages all topics have had, and when they were counted.</summary>
internal sealed record MessageCount(long Total, DateTimeOffset At);
