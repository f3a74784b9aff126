using System.Diagnostics;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Processes;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>Runs one case after another against the first node of a cluster.</summary>
internal sealed class CorruptedCluster(TestCluster cluster, Workload workload) : IAsyncDisposable
{
    private const string Victim = "n1";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan RepairTime = TimeSpan.FromSeconds(90);
    private static readonly string[] ReportWords = ["corrupt", "missing", "rebuild", "restored the state store", "STOPS", "ENDS"];

    private readonly Corruptor _corruptor = new(cluster.Address(Victim).DataDirectory);
    private readonly Dictionary<string, WiberClient> _clients =
        cluster.NodeIds.ToDictionary(id => id, id => cluster.ClientOf(id, TimeSpan.FromSeconds(2)));
    private int _earlierLines;

    private enum Moment
    {
        Running,
        Stopped,
        Killed,
    }

    /// <summary>The corruption of the current case.</summary>
    public Corruption? Corruption { get; private set; }

    public string Situation { get; private set; } = "";

    /// <summary>The victim's log since the start of the current case.</summary>
    public IEnumerable<string> Log => cluster.LogLines(Victim, " ").Skip(_earlierLines);

    private bool IsSingle => _clients.Count == 1;

    private NodeProcess Process => cluster.Node(Victim);

    /// <exception cref="FindingException">A guarantee is broken.</exception>
    public async Task<Outcome> RunAsync(Random random)
    {
        Moment moment = random.GetItems(Enum.GetValues<Moment>(), 1)[0];
        bool leads = random.Next(3) == 0;
        (Corruption, Situation) = (null, $"{moment} {(IsSingle ? "single node" : leads ? "leader" : "follower")}");
        _earlierLines += Log.Count();
        _corruptor.SaveVersions();
        if (!IsSingle && (await cluster.WaitForLeaderAsync() == Victim) != leads)
        {
            await cluster.Client.MoveLeaderAsync(leads ? Victim : null);
        }

        await workload.WriteAsync(cluster.Client);
        await CorruptAsync(moment, random);
        if (!IsSingle)
        {
            await workload.WriteAsync(cluster.Client);
        }

        // A read can find the corruption before the scrub does.
        if (random.Next(2) == 0)
        {
            await workload.TryVerifyAsync(_clients[Victim]);
        }

        bool isNoticed = await WaitForReportAsync(moment);
        if (!await WaitForRepairAsync())
        {
            return Outcome.Reported;
        }

        isNoticed |= Log.Any(IsReport);
        if (moment == Moment.Running)
        {
            await RequireCleanRestartAsync();
        }

        await RequireOthersUnharmedAsync();
        return isNoticed ? Outcome.Repaired : Outcome.Absorbed;
    }

    public async ValueTask DisposeAsync()
    {
        _clients.Values.ToList().ForEach(client => client.Dispose());
        await cluster.DisposeAsync();
    }

    private static bool IsReport(string line) => ReportWords.Any(word => line.Contains(word, StringComparison.Ordinal));

    private async Task CorruptAsync(Moment moment, Random random)
    {
        await (moment == Moment.Stopped ? Process.StopAsync() : moment == Moment.Killed ? Process.KillAsync() : Task.CompletedTask);
        Corruption = _corruptor.Corrupt(random);
        try
        {
            await (moment == Moment.Running ? Task.CompletedTask : Process.StartAsync());
        }
        catch (NodeStartException) when (IsSingle)
        {
            // WaitForRepairAsync requires a report.
        }
    }

    /// <summary>Gives the scrub the time for one pass over the file, unless startup has verified it or the node has deleted it.</summary>
    private async Task<bool> WaitForReportAsync(Moment moment)
    {
        int seconds = Corruption!.Kind switch
        {
            Corruptor.Spare or Corruptor.CommitMark => 0,
            _ when moment == Moment.Running => 20,
            "vote" or "members" or Corruptor.ActiveSegment or Corruptor.Wal => 0,
            _ => 5,
        };
        var clock = Stopwatch.StartNew();
        while (!Log.Any(IsReport) && clock.Elapsed.TotalSeconds < seconds
            && (Corruption.Damage == Damage.Deletion || File.Exists(Corruption.Path)))
        {
            await Task.Delay(PollInterval);
        }

        return Log.Any(IsReport);
    }

    /// <summary>Waits for the full margin and correct responses. Returns false if a single node reports that it cannot recover.</summary>
    private async Task<bool> WaitForRepairAsync()
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(PollInterval))
        {
            bool serves = await workload.TryVerifyAsync(_clients[Victim]);
            NodeStatus[] statuses = await cluster.GetStatusesAsync();
            if (serves && statuses.Length == _clients.Count && statuses.All(status =>
                status is { Health: "ok" or "disk_unreliable", Role: "leader" or "follower", Storage.IsComplete: true }
                && status.Members!.All(member => member.Role == "voter")))
            {
                return true;
            }

            bool hasEnded = statuses.Length == 0 && Log.Any(line => line.Contains("cannot rebuild itself", StringComparison.Ordinal));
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
        await Process.StopAsync();
        int reports = Log.Count(IsReport);
        await Process.StartAsync();
        if (!await WaitForRepairAsync() || Log.Count(IsReport) > reports)
        {
            throw new FindingException("a restart found corruption that the running node had left");
        }
    }

    private async Task RequireOthersUnharmedAsync()
    {
        foreach (string id in cluster.NodeIds.Except([Victim]))
        {
            await TestCluster.WaitUntilAsync(() => workload.TryVerifyAsync(_clients[id]), $"{id} to respond");
            if (cluster.LogLines(id, " ").FirstOrDefault(IsReport) is { } line)
            {
                throw new FindingException($"{id} is affected: {line}");
            }
        }

        await cluster.WaitForEqualHashesAsync();
    }
}

internal enum Outcome
{
    /// <summary>The node logged the corruption, and recovered.</summary>
    Repaired,

    /// <summary>The node recovered without a report, for example from a second slot or by replaying its log.</summary>
    Absorbed,

    /// <summary>A single node stopped with an error, or shows the loss in its status.</summary>
    Reported,

    Failed,
}
