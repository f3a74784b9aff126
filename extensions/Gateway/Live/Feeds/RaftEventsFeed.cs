using System.Text.Json;
using Wiber.Client.Api;
using Wiber.Gateway.Hosting;

namespace Wiber.Gateway.Live.Feeds;

/// <summary>The latest events in the nodes' own records of elections. Those of a node that has stopped remain.</summary>
internal sealed class RaftEventsFeed(GatewayContext gateway) : ILiveFeed
{
    private const int EventsPerNodeMax = 100;

    private readonly Dictionary<string, RaftEvent[]> _events = [];

    public string Name => "raft-events";

    public TimeSpan Interval => TimeSpan.FromSeconds(1);

    public async Task<byte[]?> LookAsync(CancellationToken cancellationToken)
    {
        // A repeat is counted in its first event, so the kept events are read again.
        Dictionary<Uri, long> cursors = gateway.Cluster.Nodes.ToDictionary(
            node => node.ClientUri, node => _events.GetValueOrDefault(node.Id) is [var oldest, ..] ? oldest.Sequence - 1 : 0);
        foreach (RaftEventList list in await NodeAnswers.AskAllAsync(
            gateway.Cluster, (node, token) => gateway.Poller.GetRaftEventsAsync(node, cursors[node], token), cancellationToken))
        {
            IEnumerable<RaftEvent> all = list.Events.UnionBy(_events.GetValueOrDefault(list.Node) ?? [], each => each.Sequence);
            _events[list.Node] = [.. all.OrderBy(each => each.Sequence).TakeLast(EventsPerNodeMax)];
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
