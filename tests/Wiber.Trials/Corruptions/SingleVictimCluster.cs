using System.Diagnostics;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>Corrupts a file of the first node in each case.</summary>
internal sealed class SingleVictimCluster(TestCluster cluster, Workload workload) : CorruptedCluster(cluster)
{
    private readonly Victim _victim = new(cluster, "n1");
    private bool _leads;

    public override string Kind => _victim.Corruption?.Kind ?? "none";

    public override string Situation =>
        $"{_victim.Moment} {(IsSingle ? "single node" : _leads ? "leader" : "follower")}, {_victim.Corruption}";

    private bool IsSingle => Clients.Count == 1;

    public override async Task<Outcome> RunAsync(Random random)
    {
        _victim.BeginCase(Victim.DrawMoment(random));
        _leads = random.Next(3) == 0;
        if (!IsSingle && (await Cluster.WaitForLeaderAsync() == _victim.Id) != _leads)
        {
            await Cluster.Client.MoveLeaderAsync(_leads ? _victim.Id : null);
        }

        await workload.WriteAsync(Cluster.Client);
        await CorruptAsync(random);
        if (!IsSingle)
        {
            await workload.WriteAsync(Cluster.Client);
        }

        // A read can find the corruption before the scrub does.
        if (random.Next(2) == 0)
        {
            await workload.TryVerifyAsync(Clients[_victim.Id]);
        }

        await _victim.WaitForReportAsync();
        if (!await WaitForRepairAsync())
        {
            return Outcome.Reported;
        }

        bool isNoticed = _victim.ReportCount > 0;
        if (_victim.Moment == Moment.Running)
        {
            await RequireCleanRestartAsync();
        }

        await RequireOthersUnharmedAsync();
        return isNoticed ? Outcome.Repaired : Outcome.Absorbed;
    }

    private async Task CorruptAsync(Random random)
    {
        await _victim.ReachMomentAsync();
        _victim.Corrupt(random);
        try
        {
            await (_victim.Moment == Moment.Running ? Task.CompletedTask : _victim.Process.StartAsync());
        }
        catch (NodeStartException) when (IsSingle)
        {
            // WaitForRepairAsync requires a report.
        }
    }

    /// <summary>Waits for the full margin and correct responses. Returns false if a single node reports that it cannot recover.</summary>
    private async Task<bool> WaitForRepairAsync()
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(Victim.PollInterval))
        {
            bool serves = await workload.TryVerifyAsync(Clients[_victim.Id]);
            NodeStatus[] statuses = await Cluster.GetStatusesAsync();
            if (serves && HasFullMargin(statuses))
            {
                return true;
            }

            bool hasEnded =
                statuses.Length == 0 && _victim.Log.Any(line => line.Contains("cannot rebuild itself", StringComparison.Ordinal));
            bool isUnhealthy = clock.Elapsed.TotalSeconds > 3 && statuses is [{ Health: "rebuilding" } or { Storage.IsComplete: false }];
            if (IsSingle && (hasEnded || isUnhealthy))
            {
                return false;
            }

            if (clock.Elapsed > RepairTime)
            {
                throw new FindingException(
                    $"not repaired: {string.Join(", ", statuses.Select(each => $"{each.Node} {each.Role} {each.Health}"))}");
            }
        }
    }

    /// <summary>Shows that the files on disk are intact, and not only the node's memory.</summary>
    private async Task RequireCleanRestartAsync()
    {
        await _victim.Process.StopAsync();
        int reports = _victim.ReportCount;
        await _victim.Process.StartAsync();
        if (!await WaitForRepairAsync() || _victim.ReportCount > reports)
        {
            throw new FindingException("a restart found corruption that the running node had left");
        }
    }

    private async Task RequireOthersUnharmedAsync()
    {
        foreach (string id in Cluster.NodeIds.Except([_victim.Id]))
        {
            await TestCluster.WaitUntilAsync(() => workload.TryVerifyAsync(Clients[id]), $"{id} to respond");
            if (Cluster.LogLines(id, " ").FirstOrDefault(Victim.IsReport) is { } line)
            {
                throw new FindingException($"{id} is affected: {line}");
            }
        }

        await Cluster.WaitForEqualHashesAsync();
    }
}
