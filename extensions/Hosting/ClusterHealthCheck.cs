using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Wiber.Client.Api;

namespace Wiber.Client.Hosting;

/// <summary>Whether the service's cluster has a leader, and its consumers are in their groups and not stalled.</summary>
internal sealed class ClusterHealthCheck(WiberClient client, ConsumerStates consumers) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        if (status.Leader is not { } leader)
        {
            return new HealthCheckResult(
                context.Registration.FailureStatus,
                status.Term is null ? "no node of the cluster responds" : "the cluster has no leader");
        }

        if (consumers.FindStalled() is { Length: > 0 } stalled)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, string.Join("; ", stalled));
        }

        string[] away = consumers.FindAway();
        return away.Length > 0
            ? HealthCheckResult.Degraded($"consumers that have not joined their group: {string.Join(", ", away)}")
            : HealthCheckResult.Healthy($"{leader} is the leader");
    }
}

/// <summary>Which of a service's consumers are in their groups, and which are stalled.</summary>
internal sealed class ConsumerStates
{
    private readonly ConcurrentDictionary<string, int> _joined = new();
    private readonly ConcurrentDictionary<object, string> _stalled = new();

    /// <summary>A consumer that is to be in its group from now on.</summary>
    public void Add(string topic, string group) => _joined.TryAdd(NameOf(topic, group), 0);

    /// <summary>It is in its group until this is disposed.</summary>
    public IDisposable Join(string topic, string group)
    {
        string name = NameOf(topic, group);
        _joined.AddOrUpdate(name, 1, static (_, members) => members + 1);
        return new Membership(() => _joined.AddOrUpdate(name, 0, static (_, members) => members - 1));
    }

    /// <summary>Those that are not in their groups, for people.</summary>
    public string[] FindAway() => [.. _joined.Where(each => each.Value == 0).Select(each => each.Key).Order(StringComparer.Ordinal)];

    /// <summary>Records why a consumer is stalled, or with null that it is not.</summary>
    public void SetStall(object consumer, string topic, string group, string? reason)
    {
        if (reason is null)
        {
            _stalled.TryRemove(consumer, out _);
        }
        else
        {
            _stalled[consumer] = $"{NameOf(topic, group)}: {reason}";
        }
    }

    /// <summary>Describes each stalled consumer.</summary>
    public string[] FindStalled() => [.. _stalled.Values.Order(StringComparer.Ordinal)];

    private static string NameOf(string topic, string group) => $"{group} (topic {topic})";

    private sealed class Membership(Action leave) : IDisposable
    {
        public void Dispose() => leave();
    }
}
