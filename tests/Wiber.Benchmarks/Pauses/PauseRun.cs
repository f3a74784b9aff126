using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Measures the longest pause of clients for each fault. The systems of a row run concurrently, on new clusters.</summary>
internal static class PauseRun
{
    private const int WarmUpMessages = 20;

    /// <summary>System commands block pool threads, which must not delay the clients of another system.</summary>
    private const int PoolThreadsMin = 16;

    private static readonly TimeSpan Goal = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PublishInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The consumer must be faster than both producers, or a backlog would hide its pauses.</summary>
    private static readonly TimeSpan ReceiveInterval = PublishInterval / 5;

    /// <summary>Prints the table, and returns the exit code, which is 1 if Wiber misses the goal.</summary>
    public static async Task<int> RunAsync(BenchmarkOptions options, IPauseSystem[] known, CancellationToken cancellationToken)
    {
        IPauseSystem[] systems = [.. known.Where(system => options.Systems.Contains(system.Name) && IsInstalled(system))];
        string? obstacle = systems is [] ? "none of the selected systems is supported and installed"
            : ServerProcess.Find(FaultTarget.Tracer) is null ? $"{FaultTarget.Tracer} is not on the PATH"
            : PauseHosts.FindObstacle();
        if (obstacle is not null)
        {
            Console.Error.WriteLine($"--pauses cannot run: {obstacle}");
            return 2;
        }

        ThreadPool.SetMinThreads(Math.Max(PoolThreadsMin, Environment.ProcessorCount), PoolThreadsMin);
        List<string[]> rows = [["fault", "server", .. systems.SelectMany(system => ListColumns(system.Name))]];
        bool meetsGoal = true;
        foreach (Fault fault in Fault.All.Where(fault => options.Faults.Contains(fault.Name)))
        {
            foreach (bool isLeader in fault == Fault.None ? [true] : new[] { true, false })
            {
                Pause[][] cells = await Task.WhenAll(
                    systems.Select(system => Task.Run(() => MeasureWorstAsync(options, system, fault, isLeader, cancellationToken))));
                meetsGoal &= cells.Where((_, i) => systems[i].Name == SystemNames.Wiber)
                    .All(cell => cell.All(pause => pause.Length < Goal));
                IEnumerable<string> pauses = cells.SelectMany(cell => cell, (_, pause) => $"{pause}");
                rows.Add([fault.Name.Replace('-', ' '), isLeader ? "leader" : "follower", .. pauses]);
                Console.WriteLine($"  {string.Join(", ", rows[^1])}");
            }
        }

        Console.WriteLine($"\nLongest pause in seconds\n\n{string.Join('\n', TextTable.Align(rows, textColumns: 2))}\n");
        Console.WriteLine($"Machine: {options.Machine}.{(meetsGoal ? "" : $"\nWiber misses the goal of {Goal.TotalSeconds} s.")}");
        return meetsGoal ? 0 : 1;
    }

    private static string[] ListColumns(string system) =>
        system == SystemNames.Wiber ? [system, $"{system}, new", $"{system}, consumer"] : [system, $"{system}, new"];

    private static bool IsInstalled(IPauseSystem system)
    {
        string? obstacle = system.FindObstacle();
        if (obstacle is not null)
        {
            Console.WriteLine($"{system.Name} is skipped: {obstacle}");
        }

        return obstacle is null;
    }

    private static async Task<Pause[]> MeasureWorstAsync(
        BenchmarkOptions options, IPauseSystem system, Fault fault, bool isLeader, CancellationToken cancellationToken)
    {
        List<Pause[]> rounds = [];
        while (rounds.Count < options.Rounds)
        {
            if (await MeasureAsync(options, system, fault, isLeader, cancellationToken) is { } pauses)
            {
                rounds.Add(pauses);
            }
        }

        return [.. rounds[0].Select((_, column) => rounds.Select(round => round[column]).MaxBy(pause => pause.Length))];
    }

    /// <summary>Measures a producer at the leader, and a new producer and a consumer at the faulty server.</summary>
    private static async Task<Pause[]?> MeasureAsync(
        BenchmarkOptions options, IPauseSystem system, Fault fault, bool isLeader, CancellationToken cancellationToken)
    {
        byte[] payload = Payload.Create(options.PayloadBytes[0]);
        using var hosts = new PauseHosts();
        await using IPauseCluster cluster = await system.StartAsync(hosts, cancellationToken);
        await cluster.PrepareAsync(cancellationToken);
        int leader = await cluster.FindLeaderAsync(cancellationToken);
        int server = isLeader ? leader : (leader + 1) % PauseHosts.Count;
        await using var connected = new PacedClient(cluster.CreateProducer(leader, payload), PublishInterval);
        await using PacedClient? consumer = cluster.CreateConsumer(server) is { } step ? new(step, ReceiveInterval) : null;
        await Deadline.WaitUntilAsync(
            () => Task.FromResult((consumer ?? connected).ListSuccesses().Length >= WarmUpMessages),
            $"{system.Name} to warm up",
            cancellationToken);
        if (await cluster.FindLeaderAsync(cancellationToken) != leader)
        {
            Console.WriteLine($"  {system.Name} changed its leader before the fault; repeating the round");
            return null;
        }

        using FaultTarget target = hosts.Select(server, cluster.ServerPids[server]);
        long start = connected.ListSuccesses()[^1];
        fault.Inject(target);
        long injected = Stopwatch.GetTimestamp();
        await using var added = new PacedClient(cluster.CreateProducer(server, payload), PublishInterval);
        await Task.Delay(options.Duration, cancellationToken);
        long end = Stopwatch.GetTimestamp();
        return
        [
            .. new[] { connected, added, consumer }.OfType<PacedClient>()
                .Select(client => Pause.FindLongest(client.ListSuccesses(), client == added ? injected : start, end)),
        ];
    }
}
