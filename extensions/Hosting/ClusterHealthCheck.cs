using System.Collections.Concurrent;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Client.Hosting;

/// <summary>Reports the cluster's problems, and whether the service's consumers are in their groups and not stalled.</summary>
internal sealed class ClusterHealthCheck(
    WiberClient client, ConsumerStates consumers, Declarations declarations, ScheduleWatch schedules) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        // A probe has a short timeout, so a silent node is not awaited, and gets no second request.
        (ClusterStatus status, NodeStatus[] responses) =
            await client.SurveyAsync(skipsDisconnected: true, cancellationToken).ConfigureAwait(false);
        var check = new ClusterCheck(status, Array.ConvertAll(responses, node => node.WithoutJobErrors()), new ConsoleAdvice());
        ClusterProblem[] problems = check.FindProblems();
        var data = new Dictionary<string, object> { ["problems"] = Array.ConvertAll(problems, problem => problem.ToString()) };
        string[] failures = status.Leader is not null
            ? consumers.FindStalled()
            : [status.Term is null ? "no node of the cluster responds" : "the cluster has no leader"];
        if (failures.Length > 0)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, string.Join("; ", failures), data: data);
        }

        List<string> warnings = [.. problems.Where(problem => Degrades(problem, check)).Select(problem => problem.ToString())];
        warnings.InsertRange(0, [.. declarations.FindRejected(), .. schedules.Problems]);
        if (consumers.FindAway() is { Length: > 0 } away)
        {
            warnings.Insert(0, $"consumers that have not joined their group: {string.Join(", ", away)}");
        }

        return warnings.Count > 0
            ? HealthCheckResult.Degraded(string.Join("; ", warnings), data: data)
            : HealthCheckResult.Healthy($"{status.Leader} is the leader", data);
    }

    /// <summary>Another service's queue does not degrade this one, and neither does a cluster that never had a margin.</summary>
    private bool Degrades(ClusterProblem problem, ClusterCheck check) => problem switch
    {
        // A dead job waits for a person, and a failing worker may be another instance.
        { Finding.Check: WorkFindings.DeadJobsCheck or WorkFindings.WorkerCheck } => false,
        { Subject: ProblemSubject.Group or ProblemSubject.Queue } => consumers.Uses(problem.Finding.Target),
        { Finding.Severity: FindingSeverity.Error } => true,
        _ => problem.Finding.Check == "Margin" && check.Margin.Voters > 2,
    };
}

/// <summary>Which of a service's consumers are in their groups, and which are stalled.</summary>
internal sealed class ConsumerStates
{
    private readonly ConcurrentDictionary<string, int> _joined = new();
    private readonly ConcurrentDictionary<object, string> _stalled = new();
    private readonly ConcurrentDictionary<string, bool> _groups = new();

    /// <summary>A consumer that is to be in its group from now on.</summary>
    public void Add(string topic, string group)
    {
        _joined.TryAdd(NameOf(topic, group), 0);
        _groups[group] = true;
    }

    public bool Uses(string group) => _groups.ContainsKey(group);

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
