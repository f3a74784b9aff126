using System.Collections.Concurrent;
using Wiber.Node.Api.Connections;
using Wiber.Node.Background.Delays;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Node.Api.Quotas;

/// <summary>Measures what each owner uses, as this node sees it. Thread-safe.</summary>
internal sealed class OwnerUsage(MessageBroker broker, ConnectedClients clients, DelayedWork delayed, QuotaClocks clocks)
{
    /// <summary>A sum is reused for 1 ms per this many partitions or blocks of offsets, which keeps its cost near 1 % of a core.</summary>
    private const int PartitionsPerMs = 50;

    private const int ReuseMsMax = 2_000;

    private readonly ConcurrentDictionary<string, PublishMeter> _meters = new();
    private readonly ConcurrentDictionary<(string Owner, OwnedResource Resource), Sum> _sums = new();

    /// <summary>The resources that each node counts for itself.</summary>
    public static IReadOnlyList<OwnedResource> LocalResources { get; } = [OwnedResource.Connections, OwnedResource.PublishRate];

    public PublishMeter MeterOf(string owner) => _meters.GetOrAdd(owner, static (name, self) => self.CreateMeter(name), this);

    public long Measure(string owner, OwnedResource resource) => resource switch
    {
        OwnedResource.Connections => clients.Count(owner),
        OwnedResource.PublishRate => _meters.TryGetValue(owner, out PublishMeter? meter) ? meter.Measure() : 0,
        OwnedResource.StoredBytes or OwnedResource.DelayedMessages => SumOverTopics(owner, resource),
        OwnedResource.Schedules => broker.Schedules.CountByOwner().GetValueOrDefault(owner),
        OwnedResource.GroupMembers => MeasureGroups(owner).Members,
        _ => broker.Owners.Count(owner, resource),
    };

    /// <summary>The names that have a quota, or have used something.</summary>
    public IEnumerable<string> ListOwners() =>
        broker.Owners.ListOwners().Union(clients.ListOwners()).Union(_meters.Keys)
            .Union(broker.Schedules.CountByOwner().Keys).Where(owner => owner.Length > 0);

    public LimitUsage[] ListQuotas() =>
        [.. broker.Owners.ListQuotas().Select(quota => Describe(quota.Key.Name, quota.Key.Resource))];

    public LimitUsage[] ListLocal() =>
        [.. ListOwners().SelectMany(_ => LocalResources, Describe).Where(usage => usage.Used > 0)];

    /// <summary>An owner's share of a cluster limit that has no quota.</summary>
    public LimitUsage DescribeOffsets(string owner) =>
        new() { Owner = owner, Resource = "group_offsets", Used = MeasureGroups(owner).Offsets, Max = null };

    private GroupTotals MeasureGroups(string owner) => broker.Groups.Measure(broker.Owners.List(owner, OwnedResource.Groups));

    private PublishMeter CreateMeter(string owner) =>
        new(() => broker.Owners.FindQuota(owner, OwnedResource.PublishRate), clocks.ElapsedMs);

    private LimitUsage Describe(string owner, OwnedResource resource) => new()
    {
        Owner = owner,
        Resource = resource.Label(),
        Used = Measure(owner, resource),
        Max = broker.Owners.FindQuota(owner, resource),
    };

    private long SumOverTopics(string owner, OwnedResource resource)
    {
        long nowMs = clocks.ElapsedMs();
        if (_sums.TryGetValue((owner, resource), out Sum? known) && nowMs < known.ExpiresMs)
        {
            return known.Value;
        }

        string[] topics = broker.Owners.List(owner, OwnedResource.Topics);
        long value = 0;
        long visited = resource == OwnedResource.StoredBytes ? 0 : topics.Length;
        foreach (string topic in topics)
        {
            value += resource == OwnedResource.StoredBytes
                ? broker.MeasureTopic(topic, clocks.Timestamp, ref visited) + delayed.MeasureBytes(topic)
                : delayed.Count(topic);
        }

        _sums[(owner, resource)] = new Sum(value, nowMs + Math.Min(visited / PartitionsPerMs, ReuseMsMax));
        return value;
    }

    private sealed record Sum(long Value, long ExpiresMs);
}
