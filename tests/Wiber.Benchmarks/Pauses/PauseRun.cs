using System.Diagnostics;
using Wiber.Benchmarks.Load;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Measures the longest pause of clients for each fault. The systems of a row run concurrently, on new clusters.</summary>
internal static class PauseRun
{
    private const int WarmUpMessages = 20;
    private const int RepeatsMax = 5;

    /// <summary>System commands block pool threads, which must not delay the clients of another system.</summary>
    private const int PoolThreadsMin = 16;

    private static readonly TimeSpan Goal = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan FinalTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PublishInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The consumer must be faster than both producers, or a backlog would hide its pauses.</summary>
    private static readonly TimeSpan ReceiveInterval = PublishInterval / 5;

    /// <summary>Prints the table, and returns the exit code, which is 1 if Wiber misses the goal.</summary>
    public static async Task<int> RunAsync(BenchmarkOptions options, IPauseSystem[] known, CancellationToken cancellationToken)
    {
        IPauseSystem[] systems = [.. known.Where(system => options.Systems.Contains(system.Name) && IsInstalled(system))];
        string? obstacle = systems is [] ? "none of the selected systems is supported and installed"
            : options.Duration < 2 * Goal ? $"--seconds must be at least {2 * Goal.TotalSeconds}"
            : ServerProcess.Find(FaultTarget.Tracer) is null ? $"{FaultTarget.Tracer} is not on the PATH"
            : PauseHosts.FindObstacle();
        if (obstacle is not null)
        {
            Console.Error.WriteLine($"--pauses cannot run: {obstacle}");
            return 2;
        }

        ThreadPool.SetMinThreads(Math.Max(PoolThreadsMin, Environment.ProcessorCount), PoolThreadsMin);
        List<string[]> rows = [["fault", "server", .. systems.SelectMany(system => ListColumns(system.Name))]];
        List<string[]> rates = [["fault", "server", .. systems.Select(system => system.Name)]];
        bool meetsGoal = true;
        foreach (Fault fault in Fault.All.Where(fault => options.Faults.Contains(fault.Name)))
        {
            foreach (bool isLeader in fault == Fault.None ? [true] : new[] { true, false })
            {
                Result[] cells = await Task.WhenAll(
                    systems.Select(system => Task.Run(() => MeasureWorstAsync(options, system, fault, isLeader, cancellationToken))));
                meetsGoal &= cells.Where((_, i) => systems[i].Name == SystemNames.Wiber)
                    .All(cell => cell.FinalRate > 0 && cell.Pauses.All(pause => pause.Length < Goal));
                string[] label = [fault.Name.Replace('-', ' '), isLeader ? "leader" : "follower"];
                rows.Add([.. label, .. cells.SelectMany(cell => cell.Pauses, (_, pause) => $"{pause}")]);
                rates.Add([.. label, .. cells.Select(cell => TextTable.Number(cell.FinalRate))]);
                Console.WriteLine($"  {string.Join(", ", rows[^1])}");
            }
        }

        Console.WriteLine($"\nLongest pause in seconds\n\n{string.Join('\n', TextTable.Align(rows, textColumns: 2))}\n");
        Console.WriteLine($"Messages/s at the end\n\n{string.Join('\n', TextTable.Align(rates, textColumns: 2))}\n");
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

    private static async Task<Result> MeasureWorstAsync(
        BenchmarkOptions options, IPauseSystem system, Fault fault, bool isLeader, CancellationToken cancellationToken)
    {
        List<Result> rounds = [];
        for (int repeats = 0; rounds.Count < options.Rounds;)
        {
            if (await MeasureAsync(options, system, fault, isLeader, cancellationToken) is { } result)
            {
                rounds.Add(result);
            }
            else if (++repeats > RepeatsMax)
            {
                throw new InvalidOperationException($"{system.Name} keeps changing its leader; use a machine with less load");
            }
        }

        return new Result(
            [.. rounds[0].Pauses.Select((_, i) => rounds.Select(round => round.Pauses[i]).MaxBy(pause => pause.Length))],
            rounds.Min(round => round.FinalRate));
    }

    /// <summary>Measures a producer at the leader, and a new producer and a consumer at the faulty server.</summary>
    private static async Task<Result?> MeasureAsync(
        BenchmarkOptions options, IPauseSystem system, Fault fault, bool isLeader, CancellationToken cancellationToken)
    {
        byte[] payload = Payload.Create(fault.PayloadBytes);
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
        Pause[] pauses =
        [
            .. new[] { connected, added, consumer }.OfType<PacedClient>()
                .Select(client => Pause.FindLongest(client.ListSuccesses(), client == added ? injected : start, end)),
        ];
        int final = connected.ListSuccesses().Count(time => Stopwatch.GetElapsedTime(time, end) < FinalTime);
        return new Result(pauses, final / FinalTime.TotalSeconds);
    }

    /// <summary>The rate shows whether a system has got around a slow server, which causes only short pauses.</summary>
    private sealed record Result(Pause[] Pauses, double FinalRate);
}
