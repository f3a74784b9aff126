using System.Text.Json;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>
/// The latest events in the nodes' own records, and the earlier ones that name a leader. Those of a node that has stopped remain.
/// </summary>
internal sealed class RaftEventsFeed(GatewayContext gateway) : ILiveFeed
{
    private const int EventsPerNodeMax = 100;

    private readonly Dictionary<string, RaftEvent[]> _events = [];

    public string Name => "raft-events";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        // A repeat is counted in its first event, so the latest events are read again.
        Dictionary<Uri, long> cursors = gateway.Cluster.Nodes.ToDictionary(
            node => node.ClientUri, node => Math.Max(0, (_events.GetValueOrDefault(node.Id)?.LastOrDefault()?.Sequence ?? 0) - EventsPerNodeMax));
        foreach (RaftEventList list in await NodeQueries.AskAllAsync(
            gateway.Cluster, (node, token) => gateway.Poller.GetRaftEventsAsync(node, cursors[node], token), cancellationToken))
        {
            RaftEvent[] all =
                [.. list.Events.UnionBy(_events.GetValueOrDefault(list.Node) ?? [], each => each.Sequence).OrderBy(each => each.Sequence)];
            IEnumerable<RaftEvent> earlier = all.SkipLast(EventsPerNodeMax).Where(each => each.Leader is not null).DistinctBy(each => each.Term);
            _events[list.Node] = [.. earlier.TakeLast(EventsPerNodeMax), .. all.TakeLast(EventsPerNodeMax)];
        }

        RaftEvent[] merged = [.. _events.Values.SelectMany(events => events).OrderByDescending(each => (each.TimeMs, each.Sequence))];
        return JsonSerializer.SerializeToUtf8Bytes(new RaftEventsFrame(merged), GatewayJsonContext.Default.RaftEventsFrame);
    }
}

/// <summary>The events of all nodes, the newest first.</summary>
internal sealed record RaftEventsFrame(IReadOnlyList<RaftEvent> Events)
{
    public string Type => "raft-events";
}
