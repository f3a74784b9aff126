using System.Diagnostics;
using System.Runtime.InteropServices;
using Wiber.Testing.Disks;
using Wiber.Testing.Endurance;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>Runs all features together on three hosts, under a month's events. See docs/internals/testing.md.</summary>
/// <remarks>
/// <para>Three nodes are set up as in the production guide, each in a network namespace with a tmpfs of 128 MiB. Log
/// segments have 1 MiB. Certificates last two minutes, and expiring topics keep messages for at most five.</para>
/// <para>Events occur one at a time, and all kinds once in every four minutes. They include failed leaders, replaced hosts,
/// corrupt files, hanging and full disks, revoked tokens and restores. Each fault of the leader lasts longer than a client may
/// pause. All nodes are killed only once. Afterwards, one node is never restarted, so that it can show a leak.</para>
/// <para>The trial does not change the leader while a killed member's session is running out. Every new leader restarts the
/// session timers, so that member's partitions would wait for up to another 10 s.</para>
/// </remarks>
internal sealed class EnduranceTrial(EnduranceOptions options, Hosts hosts, Recorder recorder)
{
    /// <summary>The part of the duration that is left for the clients to finish, and for the checks.</summary>
    private static readonly TimeSpan Ending = TimeSpan.FromSeconds(10);

    private readonly long _began = Stopwatch.GetTimestamp();

    private TimeSpan Elapsed => Stopwatch.GetElapsedTime(_began);

    public static async Task<int> RunAsync(EnduranceOptions options)
    {
        if (FindObstacle(options) is { } obstacle)
        {
            Console.WriteLine($"cannot run: {obstacle}\n0 passed, 1 failed");
            return 1;
        }

        string folder = options.Output ?? Directory.CreateTempSubdirectory("wiber-endurance-").FullName;
        Directory.CreateDirectory(Recorder.FolderIn(folder));
        Console.WriteLine($"{options.Minutes} minutes, seed {options.Seed}, {options.Link}, in {folder}");
        using var interrupted = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Interrupt);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Interrupt);
        using (var recorder = new Recorder(folder, "trial"))
        {
            try
            {
                using var hosts = new Hosts(folder, interrupted.Token);
                hosts.Network.ShapeNodes(options.Link);
                await new EnduranceTrial(options, hosts, recorder).RunAsync();
                RecordDivergence(folder, recorder);
            }
            catch (Exception error)
            {
                // The records until now are still worth a check and a plot.
                Console.WriteLine(error);
                recorder.WriteProblem($"the trial ended early, so the last messages may not have been read: {error.Message}");
            }
        }

        return EnduranceReport.Write(folder);

        void Interrupt(PosixSignalContext signal)
        {
            signal.Cancel = true;
            interrupted.Cancel();
        }
    }

    /// <summary>No event changes a node's state unnoticed, and a node would repair a false digest mismatch without any other trace.</summary>
    private static void RecordDivergence(string folder, Recorder recorder)
    {
        foreach (string line in Directory.GetFiles(Path.Combine(folder, "logs"), "n*.log").SelectMany(File.ReadLines).Where(line =>
            line.Contains("DIVERGED ->", StringComparison.Ordinal) || line.Contains("no majority agrees", StringComparison.Ordinal)))
        {
            recorder.WriteProblem(line);
        }
    }

    private static string? FindObstacle(EnduranceOptions options) => options switch
    {
        { Output: { } output } when Directory.Exists(output) && Directory.EnumerateFileSystemEntries(output).Any() =>
            $"{output} is not empty",
        { Release: { } release } when !File.Exists(Path.Combine(release, "wiber-node")) => $"{release} contains no wiber-node",
        _ => (options.Link == LinkShape.Unlimited ? NodeNetwork.FindObstacle() : NodeNetwork.FindShapingObstacle())
            ?? SmallDisk.FindObstacle(),
    };

    private async Task RunAsync()
    {
        await using var cluster = new EnduranceCluster(hosts, recorder);
        await using var clients = new ClientFleet(hosts, cluster, recorder, options.LosesJob);
        using var sampler = new Sampler(hosts.Folder, cluster, clients);
        var random = new Random(options.Seed);
        var events = new Events(hosts, cluster, clients, recorder, random);
        await StartAsync(cluster, clients, events);

        var certificates = new Certificates(hosts, cluster);
        TimeSpan start = Elapsed, end = TimeSpan.FromMinutes(options.Minutes) - Ending;
        foreach (PlannedEvent planned in PlannedEvent.Plan(end - start, random))
        {
            await WaitUntilAsync(start + planned.At);
            if (certificates.AreDue)
            {
                Announce("RenewCertificates");
                await certificates.RenewAsync();
            }

            Announce($"{planned.Kind}");
            await events.RunAsync(planned.Kind);
            await clients.WaitUntilResumedAsync();
        }

        await WaitUntilAsync(end);
        Announce("Finish");
        await FinishAsync(cluster, clients);
    }

    private async Task StartAsync(EnduranceCluster cluster, ClientFleet clients, Events events)
    {
        Announce("Start");
        if (options.Release is null)
        {
            Console.WriteLine("skipped: the upgrade, which needs --upgrade-from FOLDER with the wiber-node of an earlier release");
            await cluster.StartAsync(null);
            await cluster.CreateTeamTokenAsync();
            await clients.StartEarlyAsync();
        }
        else
        {
            await cluster.StartAsync(Path.Combine(options.Release, "wiber-node"));
            await clients.StartEarlyAsync();
            Announce($"Upgrade from cluster version {(await cluster.GetStatusesAsync())[0]?.ClusterVersion}");
            await events.UpgradeAsync();
            await cluster.CreateTeamTokenAsync();
        }

        await clients.StartLateAsync();
    }

    private async Task FinishAsync(EnduranceCluster cluster, ClientFleet clients)
    {
        await clients.StopProducersAsync();
        long stopped = Recorder.Now;
        await cluster.WaitUntilHealthyAsync();
        await Task.WhenAll(cluster.Members.Select(member => cluster.ScanAsync($"{member.Id}-at-end", member.Url, stopped)));
        try
        {
            await hosts.WaitAsync(async () =>
            {
                await hosts.DelayAsync(TimeSpan.FromSeconds(2));
                var history = new EnduranceHistory(Observation.Load(Recorder.FolderIn(hosts.Folder)));
                var checker = new DeliveryChecker(history);
                return checker.FindLost().Concat(checker.FindSkippedJobs()).Concat(checker.FindBrokenTransactions())
                    .Concat(ScheduleChecker.FindMissedOrDoubled(history)).FirstOrDefault();
            });
        }
        catch (TimeoutException)
        {
            // The report lists what the consumers still lack.
        }

        clients.EnsureRunning();
    }

    private Task WaitUntilAsync(TimeSpan time) => hosts.DelayAsync(TimeSpan.FromTicks(Math.Max(0, (time - Elapsed).Ticks)));

    private void Announce(string text)
    {
        Console.WriteLine($"{Elapsed.TotalSeconds,7:0.0} s  {text}");
        recorder.Write(Observed.Event, Observation.Any, 0, text: text);
    }
}
