using System.Diagnostics;
using System.Text.Json.Nodes;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>
/// Corrupts a file on each of several nodes at once. No response may be wrong. The cluster must recover by itself unless
/// <see cref="RemainingCopy.FindExemption"/> lets it wait, and then it must report a reason.
/// </summary>
internal sealed class MultiVictimCluster(TestCluster cluster, Workload workload, int victimsMax) : CorruptedCluster(cluster)
{
    /// <summary>Covers several elections, any of which could choose a leader that lacks an entry.</summary>
    private static readonly TimeSpan ObservationTime = TimeSpan.FromSeconds(8);

    /// <summary>An ordinary start causes these responses of /readyz too, so they do not explain a wait.</summary>
    private static readonly string[] OrdinaryReasons =
        ["knows no leader", "no working connection", "retry shortly", "is catching up", "has not finished joining"];

    private readonly Victim[] _nodes = [.. cluster.NodeIds.Select(id => new Victim(cluster, id))];
    private Victim[] _victims = [];
    private string? _leader;
    private string? _exemption;

    public override string Kind => $"{_victims.Length}, {(_exemption is null ? "must recover" : "may wait")}";

    public override string Situation =>
        $"{_leader} leads; {string.Join("; ", _victims.Select(victim => $"{victim.Id} {victim.Moment}, {victim.Corruption}"))} "
        + $"({_exemption ?? "must recover"})";

    public override async Task<Outcome> RunAsync(Random random)
    {
        (_victims, _exemption) = ([.. _nodes.OrderBy(_ => random.Next()).Take(random.Next(2, victimsMax + 1))], null);

        // Independent choices would rarely hit the same entry on several nodes, or kill all of them.
        Moment? sharedMoment = random.Next(3) == 0 ? Victim.DrawMoment(random) : null;
        string?[] kinds = random.Next(4) switch
        {
            0 => [Corruptor.LastWrite],
            1 => [Corruptor.DrawKind(random)],
            2 => [Corruptor.LastWrite, Corruptor.ActiveSegment, null],
            _ => [null],
        };
        Array.ForEach(_nodes, node => node.BeginCase(_victims.Contains(node) ? sharedMoment ?? Victim.DrawMoment(random) : Moment.Running));
        _leader = await Cluster.WaitForLeaderAsync();
        await workload.WriteAsync(Cluster.Client);
        await workload.WriteProbeAsync(Cluster.Client);
        await CorruptAsync(random, kinds);

        // A node may wait for its peers before it reports its start, so the observation must not wait for that.
        using var end = new CancellationTokenSource();
        Task starts = Task.WhenAll(
            _victims.Where(victim => victim.Moment != Moment.Running).Select(victim => victim.Process.StartAsync(end.Token)));
        try
        {
            await Task.WhenAny(starts, Task.Delay(ObservationTime, end.Token));
            return await ObserveAsync(starts, readsFirst: random.Next(2) == 0);
        }
        finally
        {
            await end.CancelAsync();
            await starts.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Outcome> ObserveAsync(Task starts, bool readsFirst)
    {
        // A read can find the corruption before the scrub does.
        if (readsFirst)
        {
            await TryVerifyAllAsync();
        }

        await Task.WhenAll(_victims.Select(victim => victim.WaitForReportAsync()));
        if (!await WaitForRepairAsync(starts))
        {
            return Outcome.Reported;
        }

        await workload.WriteProbeAsync(Cluster.Client);
        await Cluster.WaitForEqualHashesAsync();
        return _victims.Any(victim => victim.ReportCount > 0) ? Outcome.Repaired : Outcome.Absorbed;
    }

    /// <summary>Running nodes are suspended meanwhile, so that the corruptions are simultaneous and the surveys consistent.</summary>
    private async Task CorruptAsync(Random random, string?[] kinds)
    {
        await Task.WhenAll(_victims.Select(victim => victim.ReachMomentAsync()));
        await Task.WhenAll(_nodes.Select(node => node.Process.SuspendAsync()));
        LogSurvey[] before = [.. _nodes.Select(node => LogSurvey.Of(node.Folder))];
        Array.ForEach(_victims, victim => victim.Corrupt(new Random(random.Next()), kinds[random.Next(kinds.Length)]));
        _exemption = RemainingCopy.FindExemption(
            [.. _nodes.Zip(before, (node, log) => new RemainingCopy(log, LogSurvey.Of(node.Folder), node.Corruption))]);
        await Task.WhenAll(_nodes.Select(node => node.Process.ResumeAsync()));
    }

    private async Task<bool> TryVerifyAllAsync() => !(await Task.WhenAll(Clients.Values.Select(workload.TryVerifyAsync))).Contains(false);

    /// <summary>Waits for the full margin, intact logs and correct responses. Returns false if the cluster may wait, and does.</summary>
    private async Task<bool> WaitForRepairAsync(Task starts)
    {
        using HttpClient http = Cluster.CreateHttpClient();
        http.Timeout = ObservationTime;
        for (Stopwatch clock = Stopwatch.StartNew(), explained = Stopwatch.StartNew(); ; await Task.Delay(Victim.PollInterval))
        {
            bool serves = await TryVerifyAllAsync();
            NodeStatus[] statuses = await Cluster.GetStatusesAsync();
            string[] withGaps = [.. _nodes.Where(node => LogSurvey.Of(node.Folder).HasGaps).Select(node => node.Id)];
            if (starts.IsCompleted && serves && HasFullMargin(statuses) && withGaps is [])
            {
                return true;
            }

            if (starts.IsCompleted && Array.Find(_nodes, node => node.Process.GetState().State == NodeRunState.Down) is { } ended)
            {
                await starts;
                throw new FindingException($"{ended.Id} has exited: {ended.Log.LastOrDefault(Victim.IsReport)}");
            }

            string?[] reasons = await Task.WhenAll(_nodes.Select(node => FindReasonAsync(http, node.Id, statuses)));
            if (_exemption is null || reasons.All(reason => reason is null))
            {
                explained.Restart();
            }
            else if (explained.Elapsed > ObservationTime)
            {
                return false;
            }

            if (clock.Elapsed > RepairTime)
            {
                IEnumerable<string> states = _nodes.Zip(reasons, (node, reason) =>
                    $"{node.Id} {Array.Find(statuses, status => status.Node == node.Id)?.Role ?? "without status"}"
                    + $"{(withGaps.Contains(node.Id) ? " with a gap in its log" : "")} ({reason ?? "no reason"})");
                throw new FindingException($"not repaired: {string.Join(", ", states)}");
            }
        }
    }

    private async Task<string?> FindReasonAsync(HttpClient http, string id, NodeStatus[] statuses)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(Cluster.Address(id).ClientUri, "/readyz"));
            if (!response.IsSuccessStatusCode && (string?)JsonNode.Parse(await response.Content.ReadAsStringAsync())?["detail"] is { } detail
                && !OrdinaryReasons.Any(reason => detail.Contains(reason, StringComparison.Ordinal)))
            {
                return detail;
            }
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            // The node is restarting within its process.
        }

        return Array.Find(statuses, status => status.Node == id) switch
        {
            { Storage.IsComplete: false } => "incomplete archive",
            { FailingJobs: [var job, ..] } => $"failing job {job}",
            _ => null,
        };
    }
}
