using System.Runtime.InteropServices;
using Wiber.Benchmarks;
using Wiber.Benchmarks.Causes;
using Wiber.Benchmarks.Everyday;
using Wiber.Benchmarks.Floor;
using Wiber.Benchmarks.Goals;
using Wiber.Benchmarks.Jobs;
using Wiber.Benchmarks.Links;
using Wiber.Benchmarks.Pauses;
using Wiber.Benchmarks.Reads;
using Wiber.Benchmarks.Reports;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Etcd;
using Wiber.Benchmarks.Systems.Kafka;
using Wiber.Benchmarks.Systems.Nats;
using Wiber.Benchmarks.Systems.RabbitMq;
using Wiber.Benchmarks.Systems.Wiber;

FloorServer.RunIfAsked(args);
KafkaMockServer.RunIfAsked(args);
if (args is ["--help" or "-h", ..])
{
    Console.WriteLine(BenchmarkOptions.Usage);
    return 0;
}

BenchmarkOptions options;
WiberSystem wiber;
try
{
    options = BenchmarkOptions.Parse(args);
    wiber = new WiberSystem(WiberWay.Client);
}
catch (Exception error) when (error is ArgumentException or FileNotFoundException)
{
    Console.Error.WriteLine($"{error.Message}\n\n{BenchmarkOptions.Usage}");
    return 2;
}

IBenchmarkSystem[] known =
[
    wiber, new WiberSystem(WiberWay.Client) { IsSecure = true }, WiberBuildSystem.Trimmed,
    new WiberSystem(WiberWay.Http), new WiberSystem(WiberWay.Kafka), new WiberSystem(WiberWay.Archive),
    WiberBuildSystem.Baseline, new KafkaMockSystem(), new ApacheKafkaSystem(),
    new NatsSystem(isSynced: false), new NatsSystem(isSynced: true), new RabbitMqSystem(), new EtcdSystem(),
    new DistantSystem(SystemNames.WiberDistant, wiber), new DistantSystem(SystemNames.NatsDistant, new NatsSystem(isSynced: false)),
];
var systems = new List<IBenchmarkSystem>();
var skipped = new List<string>();
foreach (IBenchmarkSystem system in known.Where(
    system => options.HasWorkloads && options.Systems.Contains(system.Name) && options.Workloads.Any(system.Measures)))
{
    if (system.FindObstacle() is { } obstacle)
    {
        skipped.Add($"{system.Name} is skipped: {obstacle}");
        Console.WriteLine(skipped[^1]);
    }
    else
    {
        systems.Add(system);
    }
}

using var stop = new CancellationTokenSource();
void Stop(PosixSignalContext signal)
{
    // Servers that were started are ended first.
    signal.Cancel = true;
    stop.Cancel();
}

using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
try
{
    if (options.LinkMegabits.Count > 0)
    {
        return await LinkRun.RunAsync(options, stop.Token);
    }

    if (options.DeadJobs.Count > 0)
    {
        return await CauseRun.RunAsync(options, stop.Token);
    }

    if (options.ReadCount > 0)
    {
        return await ReadCostRun.RunAsync(options.ReadCount, stop.Token);
    }

    if (options.Faults.Count > 0)
    {
        return await PauseRun.RunAsync(
            options, [wiber, new NatsSystem(isSynced: false), new NatsSystem(isSynced: true), new EtcdSystem()], stop.Token);
    }

    if (options.JobSystems.Count > 0)
    {
        return await JobComparison.RunAsync(options, stop.Token);
    }

    string commandLine = string.Join(' ', args);
    if (options.Goals.Count > 0)
    {
        return await GoalRun.RunAsync(options, commandLine, wiber.IsNative, stop.Token);
    }

    if (options.Cases.Count > 0)
    {
        return await EverydayRun.RunAsync(options, commandLine, wiber.IsNative, stop.Token);
    }

    ResultSet results = await new BenchmarkRun(options, systems, Console.WriteLine).RunAsync(stop.Token);
    foreach ((string heading, IEnumerable<string> table) in ResultText.Tables(results))
    {
        Console.WriteLine($"\n{heading}\n\n{string.Join('\n', table)}");
    }

    if (options.MarkdownFile is { } file)
    {
        string report = MarkdownReport.Write(options, commandLine, wiber.IsNative, systems, skipped, results);
        File.WriteAllText(file, report);
    }

    string[] judged = [SystemNames.Wiber, SystemNames.WiberTls, SystemNames.WiberTrimmed, SystemNames.WiberDistant];
    return judged.Sum(results.CountLost) > 0 || results.Failures.Any(failure => judged.Contains(failure.System)) ? 1 : 0;
}
catch (OperationCanceledException) when (stop.IsCancellationRequested)
{
    return 130;
}
