using System.Collections.Concurrent;
using System.Security.Cryptography;
using Wiber.Admin;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;
using Wiber.Platform.Backups;
using Wiber.Testing;

namespace Wiber.Trials.Corruptions;

/// <summary>Seeded corruptions of every kind of file of one or several nodes. See docs/internals/corruption.md.</summary>
/// <remarks>
/// <para>Each seed selects a file of one node, and flips a bit, overwrites a page, truncates the file, deletes it or puts an
/// older copy back. Every response must be correct or a transient error. All nodes must become healthy voters again, or a single
/// node must report the loss.</para>
/// <para>A failure prints the command that repeats its choices. The content of the files also depends on timing. Unit tests cover
/// the short-lived files in <c>snapshot/</c>.</para>
/// <para><c>--victims 3 --cases 300</c> corrupts two or three nodes at once. The cluster must recover within 90 s if every entry
/// that a majority had has an intact copy, and a majority has its identity and vote. Otherwise a node may report a specific
/// reason instead. A corrupt archive file, or an archive with an older manifest, counts as lost completely.</para>
/// </remarks>
internal sealed class CorruptionsTrial(BackupFile backup, int victims)
{
    /// <summary>Consecutive seeds share a cluster. With one victim, every fifth cluster is a single node.</summary>
    private const int CasesPerCluster = 20;

    private const int InitialRounds = 12;

    private static readonly LogOptions SmallSegments = new() { SegmentBytes = LogOptions.SegmentBytesMin };

    /// <summary>Many clusters share the CPUs, so they send fewer heartbeats.</summary>
    private static readonly RaftOptions Relaxed = new() { HeartbeatMs = 200, ElectionTimeoutMsMin = 1_000, ElectionTimeoutMsMax = 2_000 };

    private readonly ConcurrentBag<(int Nodes, string Kind, Outcome Outcome)> _results = [];
    private readonly ConcurrentDictionary<int, string> _failures = [];

    public static async Task<int> RunAsync(CorruptionsOptions options)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("wiber-trial-");
        try
        {
            var trial = new CorruptionsTrial(await CreateBackupAsync(Path.Combine(folder.FullName, "backup")), options.Victims);
            await Parallel.ForEachAsync(
                Enumerable.Range(options.Seed, options.Cases).GroupBy(seed => seed / CasesPerCluster),
                new ParallelOptions { MaxDegreeOfParallelism = options.Clusters },
                async (seeds, _) => await trial.RunAsync(new Queue<int>(seeds), nodes: options.Victims == 1 && seeds.Key % 5 == 4 ? 1 : 3));
            return trial.Report();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Clusters start from this backup, so that they have an archive and the file <c>restored</c> at once.</summary>
    private static async Task<BackupFile> CreateBackupAsync(string path)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 1, log: SmallSegments, profile: TestProfile.Local);
        await Workload.CreateTopicsAsync(cluster.Client);
        for (var workload = new Workload(0); workload.Rounds < InitialRounds;)
        {
            await workload.WriteAsync(cluster.Client);
        }

        await new SpaceReclaim(cluster.Client, _ => { }).RunAsync(TimeSpan.FromMinutes(1));
        var file = new BackupFile(path);
        await cluster.Client.BackupAsync(file);
        return file;
    }

    private async Task RunAsync(Queue<int> seeds, int nodes)
    {
        while (seeds.Count > 0)
        {
            TestCluster started = await TestCluster.StartAsync(
                nodes, Relaxed, SmallSegments, prepare: config => TestRestore.RunAsync(config, backup),
                profile: TestProfile.Local);
            await using CorruptedCluster cluster = victims == 1
                ? new SingleVictimCluster(started, new Workload(InitialRounds))
                : new MultiVictimCluster(started, new Workload(InitialRounds), victims);
            await started.WaitForEqualHashesAsync();

            // Without a checkpoint, a single node cannot rebuild its state store.
            string checkpoint = Path.Combine(started.Config.Nodes[0].DataDirectory, "checkpoint");
            await TestCluster.WaitUntilAsync(() => Task.FromResult(File.Exists(checkpoint)), "the first checkpoint");
            for (Outcome outcome = Outcome.Repaired; outcome is Outcome.Repaired or Outcome.Absorbed && seeds.TryDequeue(out int seed);)
            {
                outcome = await RunCaseAsync(cluster, seed);
                _results.Add((nodes, cluster.Kind, outcome));
            }
        }
    }

    private async Task<Outcome> RunCaseAsync(CorruptedCluster cluster, int seed)
    {
        try
        {
            // Random gives similar sequences for consecutive seeds.
            Outcome outcome = await cluster.RunAsync(new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed)))));
            Console.WriteLine($"{seed}: {cluster.Situation}: {outcome}");
            return outcome;
        }
        catch (Exception error) when (error is FindingException or WiberApiException or NodeStartException or TimeoutException
            or InvalidOperationException or IOException)
        {
            Console.WriteLine(_failures[seed] = $"{seed}: {cluster.Situation}: FAILED: {error.Message}\n"
                + $"  replay: corruptions --victims {victims} --seed {seed - (seed % CasesPerCluster)} "
                + $"--cases {(seed % CasesPerCluster) + 1}\n  logs: {cluster.SaveLogs(seed)}");
            return Outcome.Failed;
        }
    }

    private int Report()
    {
        Outcome[] outcomes = Enum.GetValues<Outcome>();
        Console.WriteLine(
            $"\nNodes {(victims == 1 ? "File" : "Victims"),-18}{string.Concat(outcomes.Select(outcome => $"{outcome,10}"))}");
        foreach (var row in _results.GroupBy(each => (each.Nodes, each.Kind), each => each.Outcome).OrderBy(row => row.Key))
        {
            IEnumerable<string> counts = outcomes.Select(outcome => $"{row.Count(each => each == outcome),10}");
            Console.WriteLine($"{row.Key.Nodes,5} {row.Key.Kind,-18}{string.Concat(counts)}");
        }

        _failures.OrderBy(failure => failure.Key).ToList().ForEach(failure => Console.WriteLine(failure.Value));
        Console.WriteLine($"{_results.Count} cases, {_failures.Count} failed");
        return _failures.IsEmpty ? 0 : 1;
    }
}
