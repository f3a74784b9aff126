using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Testing.Endurance;
using Wiber.Testing.Networks;
using Wiber.Trials.Endurance.Clients;
using Wiber.Trials.Transactions;
using Wiber.Trials.Workers;

namespace Wiber.Trials.Endurance;

/// <summary>Creates the topics, and runs the client processes and the mirror on the clients' host.</summary>
internal sealed class ClientFleet(Hosts hosts, EnduranceCluster cluster, Recorder recorder, bool losesJob) : IAsyncDisposable
{
    public const string Worker = "worker";
    public const string PowerShell = "powershell";
    public const string Mirror = "mirror";

    private const string Dotnet = "dotnet";
    private const string Kafka = "kafka";

    /// <summary>The default session timeout, after which the partitions of a killed member are reassigned.</summary>
    private const long RestartMs = 10_000;

    private readonly ConcurrentDictionary<string, Process> _processes = [];
    private readonly List<(string Client, string Role)> _expected = [];
    private readonly ClientProgram _signals = new(hosts.Folder);
    private readonly SideCluster _target = new(hosts, Mirror, port: 9101);

    public IEnumerable<(string Name, int? Pid)> Processes =>
        _processes.Select(each => (each.Key, (int?)each.Value.Id)).Append(("mirror-target", _target.Process.GetState().Pid));

    private IEnumerable<string> Producers => _expected.Where(each => each.Role == Roles.Producer).Select(each => each.Client);

    /// <summary>Starts the clients that release 0.2.0 supports.</summary>
    public async Task StartEarlyAsync()
    {
        await CreateTopicsAsync([.. Load.Early, Load.Scripts, Load.Clicks]);
        Array.ForEach(DotnetClients.Read, load => Expect(load.Reader, load.Topic, Roles.Reader));
        Expect(Load.Orders.Group, Load.Orders.Topic, Roles.Workers);
        Expect(KafkaClients.Group, Load.Orders.Topic, Roles.Workers);
        Array.ForEach([Dotnet, Worker, Kafka, PowerShell], Start);
        await WaitForAllAsync();
    }

    public async Task StartLateAsync()
    {
        await Task.WhenAll(
            CreateTopicsAsync(Load.Late),
            cluster.AdminAsync("topics", "create", TransferWorker.Orders),
            cluster.AdminAsync(
                "topics", "create", TransferWorker.Ledger, "--partitions", $"{TransferWorker.LedgerPartitions}",
                "--retention-age", "2m"),
            CreateScheduleAsync(),
            Task.WhenAll(GreedyTeam.All.Select(team => team.CreateAsync(hosts, cluster))),
            _target.StartAsync());

        // The declaration alters the topic, which the team's token may not do.
        await cluster.AdminAsync(
            "queue", "create", Load.Jobs.Group, "--topic", Load.Jobs.Topic, "--attempts", "0", "--pause", "1s", "--longest-pause", "1m",
            "--time-limit", "0", "--keep-output", "false");
        recorder.Write(Observed.Compacted, Load.Compacted.Topic, 0);
        Expect(Load.Compacted.Reader, Load.Compacted.Topic, Roles.Reader);
        Expect(Load.Jobs.Group, Load.Jobs.Topic, Roles.Workers);
        Expect(DotnetClients.LedgerReader, TransferWorker.Ledger, Roles.LedgerReader);
        Expect(KafkaClients.LedgerReader, TransferWorker.Ledger, Roles.LedgerReader);
        Array.ForEach(Load.Mirrored, load => Expect(load.MirrorReader, load.Topic, Roles.Reader));
        _signals.Signal(ClientProgram.Upgraded);
        Start(Mirror);
        await WaitForAllAsync();
    }

    /// <summary>
    /// Kills a process and starts it again. Clients that depend on it alone, and its partitions in a group, may pause for
    /// <see cref="RestartMs"/>. Completes when the longest allowed pause is over.
    /// </summary>
    public async Task RestartAsync(string name)
    {
        string[] affected = name switch
        {
            PowerShell => [Load.Scripts.Producer, Load.Orders.Group],
            Mirror => [.. Load.Mirrored.Select(load => load.MirrorReader)],
            _ => [Load.Orders.Group],
        };
        long from = Recorder.Now;
        await KillAsync(name);
        Start(name);
        await hosts.DelayAsync(Load.Interval);
        await WaitForProgressAsync(affected, ProgressOf);
        Array.ForEach(affected, client => recorder.Write(new Observation(from, Observed.Outage, client, Number: from + RestartMs)));

        // A new leader restarts every session timer, so the next event must not begin before the session has expired.
        await hosts.DelayAsync(TimeSpan.FromMilliseconds(Math.Max(0, from + RestartMs + PauseChecker.LimitMs - Recorder.Now)));
    }

    /// <summary>Waits until Wiber's producers and readers have made progress, so that no pause spans two events.</summary>
    public Task WaitUntilResumedAsync() => WaitForProgressAsync(
        [.. Producers.Except([Load.Clicks.Producer]), .. DotnetClients.Read.Except([Load.Clicks]).Select(load => load.Reader)], ProgressOf);

    /// <summary>Stops the producers, and waits until all their messages are acknowledged.</summary>
    public async Task StopProducersAsync()
    {
        RecordScheduled();
        _signals.Signal(ClientProgram.Stop);
        foreach (string producer in Producers.Append(KafkaClients.Teller))
        {
            await hosts.WaitAsync(
                () => EnsureRunning() && _signals.Has(ClientProgram.FinishedFileOf(producer)), $"{producer} has not finished");
        }
    }

    /// <summary>Returns true, or throws if a process has exited.</summary>
    public bool EnsureRunning() => _processes.FirstOrDefault(each => each.Value.HasExited) is ({ } name, var process)
        ? throw new InvalidOperationException($"the client {name} exited with code {process.ExitCode}; see logs/{name}.log")
        : true;

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_processes.Keys.Select(KillAsync));
        await _target.DisposeAsync();
    }

    private async Task CreateTopicsAsync(Load[] loads)
    {
        foreach (Load load in loads)
        {
            string[] policy = load == Load.Compacted
                ? ["--compact", "--tombstone-retention", "60s"]
                : ["--retention-age", $"{load.RetentionSeconds}s"];
            await cluster.AdminAsync(["topics", "create", load.Topic, "--partitions", $"{load.Partitions}", .. policy]);
            Expect(load.Producer, load.Topic, Roles.Producer);
        }
    }

    private async Task CreateScheduleAsync()
    {
        await cluster.AdminAsync("topics", "create", DotnetClients.Ticks, "--retention-age", "5m");
        await cluster.AdminAsync("schedule", "create", "ticks", "* * * * * *", DotnetClients.Ticks, "tick", "--missed", "all");
        RecordScheduled();
    }

    /// <summary>Records the second after the next, because cluster time may be slightly ahead of this clock.</summary>
    private void RecordScheduled() => recorder.Write(Observed.Scheduled, DotnetClients.Ticks, DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 2);

    private long ProgressOf(string client) => Recorder.ProgressOf(hosts.Folder, client);

    private void Expect(string client, string topic, string role)
    {
        _expected.Add((client, role));
        recorder.Write(new Observation(Recorder.Now, Observed.Expected, client, topic, Text: role));
    }

    private Task WaitForAllAsync() => WaitForProgressAsync([.. _expected.Select(each => each.Client)], _ => 0);

    private async Task WaitForProgressAsync(string[] clients, Func<string, long> baseline)
    {
        foreach ((string client, long before) in clients.ToDictionary(client => client, baseline))
        {
            await hosts.WaitAsync(() => EnsureRunning() && ProgressOf(client) > before, $"{client} makes no progress");
        }
    }

    private void Start(string name)
    {
        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        string lostJob = losesJob ? "42" : "-1";
        string[] pwsh = Environment.GetEnvironmentVariable("WIBER_PWSH") is { Length: > 0 } path
            ? [path]
            : [dotnet, WorkerPool.BuildPath("PowerShell")];
        string[] command = name switch
        {
            PowerShell =>
            [
                .. pwsh, "-NoProfile", "-NonInteractive", "-File",
                Path.Combine(AppContext.BaseDirectory, "Endurance/Clients/client.ps1"), WorkerPool.BuildPath("Module"),
                hosts.Folder, lostJob,
            ],
            Mirror =>
            [
                .. Hosts.Cli, "mirror", "--from", "cluster.toml", "--to", hosts.PathOf(ClientProgram.MirrorConfig), "--follow",
                .. Load.Mirrored.SelectMany(load => (string[])["--topic", load.Topic]),
            ],
            _ => [dotnet, typeof(ClientFleet).Assembly.Location, ClientProgram.Command, name, hosts.Folder, lostJob],
        };
        _processes[name] = hosts.Start(NodeNetwork.ClientHost, EnduranceCluster.Team, $"logs/{name}.log", command);
    }

    private async Task KillAsync(string name)
    {
        _processes.Remove(name, out Process? process);
        process!.Kill();
        await process.WaitForExitAsync();
    }
}
