using System.Diagnostics;
using System.Reflection;
using Wiber.Admin.Processes;
using Wiber.Testing;
using Wiber.Testing.Jobs;

namespace Wiber.Trials.Workers;

/// <summary>Starts, stops and kills worker processes. Each writes its records and output to <paramref name="folder"/>.</summary>
internal sealed class WorkerPool(TestCluster cluster, string mode, string folder) : IDisposable
{
    public const int Size = 8;

    private const string Shell = "shell";
    private const string PowerShell = "powershell";
    private const string Hosted = "hosted";

    private static readonly string[] Kinds = [Shell, PowerShell, Hosted];
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(60);

    private readonly List<Worker> _all = [];
    private readonly Worker[] _slots = new Worker[Size];
    private readonly List<WorkerStop> _stops = [];

    public IReadOnlyList<WorkerStop> Stops => _stops;

    /// <summary>Starts a worker in a slot. The slot determines its kind, and whether it runs one job at a time or four.</summary>
    public void Start(int slot)
    {
        string kind = Kinds[slot % Kinds.Length];
        string name = $"{kind}-{_all.Count}";
        ProcessStartInfo start = CreateStart(kind, name, parallel: slot < Kinds.Length ? "1" : "4");
        start.Environment["WIBER_CONFIG"] = cluster.Config.FilePath;
        start.Environment["WIBER_TOKEN"] = cluster.AdminToken;
        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        start.Environment["POWERSHELL_UPDATECHECK"] = "Off";

        // Eight thread pools that spin would starve the nodes on a small machine.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        start.RedirectStandardInput = true;
        _all.Add(_slots[slot] = new Worker(name, kind, Process.Start(start)!));
    }

    /// <summary>Kills a worker with the programs that it runs, or starts its graceful shutdown.</summary>
    public void Stop(int slot, bool isKill)
    {
        Worker worker = _slots[slot];
        if (worker.Process.HasExited)
        {
            return;
        }

        _stops.Add(new WorkerStop(worker.Name, JobHistory.Now, isKill));
        if (isKill)
        {
            worker.Process.Kill(entireProcessTree: true);
        }
        else if (worker.Kind == PowerShell)
        {
            worker.Process.StandardInput.Close();
        }
        else
        {
            SystemCommand.Run("bash", "-c", $"kill -TERM {worker.Process.Id}");
        }
    }

    /// <summary>Stops all workers, and returns a finding for each that exited by itself, hung or reported an error.</summary>
    public List<string> StopAll()
    {
        for (int slot = 0; slot < Size; slot++)
        {
            Stop(slot, isKill: false);
        }

        var findings = new List<string>();
        foreach ((string name, _, Process process) in _all)
        {
            WorkerStop? stop = _stops.Find(each => each.Worker == name);
            if (!process.WaitForExit(StopTimeout))
            {
                findings.Add($"{name} did not stop");
            }
            else if (stop is null || (!stop.IsKill && process.ExitCode is not (0 or 130 or 143)))
            {
                findings.Add($"{name} exited with code {process.ExitCode}{(stop is null ? " by itself" : "")}; see {name}.log");
            }
        }

        return findings;
    }

    /// <summary>Returns a finding for each kind of worker that finished no job, which the run has therefore not tested.</summary>
    public static IEnumerable<string> FindIdleKinds(JobHistory history) =>
        Kinds.Except(history.Attempts.Where(each => each.Succeeded).Select(KindOf))
            .Select(kind => $"no {kind} worker finished a job");

    public static string KindOf(RecordedAttempt attempt) => attempt.Worker.Split('-')[0];

    /// <summary>Returns a path that the project file provides.</summary>
    public static string BuildPath(string name) =>
        typeof(WorkerPool).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(each => each.Key == name).Value!;

    public void Dispose()
    {
        foreach (Worker worker in _all)
        {
            worker.Process.Kill(entireProcessTree: true);
            worker.Process.Dispose();
        }
    }

    private ProcessStartInfo CreateStart(string kind, string name, string parallel)
    {
        string scripts = Path.Combine(AppContext.BaseDirectory, "Workers");
        string dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        string attempts = $"{JobPlan.AttemptLimit}";
        string pause = $"{JobPlan.BackoffMs}ms";
        ProcessStartInfo cli = ConsoleExecutable.CreateStart();
        string[] run = mode == WorkersOptions.QueueMode
            ? ["queue", "run", JobPlan.Group, "--stdin"]
            : ["run", JobPlan.Topic, "--group", JobPlan.Group];
        string[] command = kind switch
        {
            Shell =>
            [
                cli.FileName, .. cli.ArgumentList, .. run, "--attempts", attempts,
                "--pause", pause, "--parallel", parallel, "--request-timeout", "60",
                "--", "bash", Path.Combine(scripts, "job.sh"), folder, name,
            ],
            PowerShell =>
            [
                dotnet, BuildPath("PowerShell"), "-NoProfile", "-NonInteractive", "-File", Path.Combine(scripts, "worker.ps1"),
                BuildPath("Module"), folder, name, JobPlan.Topic, mode, JobPlan.Group, attempts, pause, parallel,
            ],
            _ => [dotnet, typeof(WorkerPool).Assembly.Location, HostedWorker.Command, folder, name, mode, parallel],
        };

        // exec keeps the process id, so signals reach the worker itself.
        string log = Path.Combine(folder, $"{name}.log");
        var start = new ProcessStartInfo("bash", ["-c", """exec "$@" &> "$0" """, log, .. command]);
        foreach ((string variable, string? value) in cli.Environment)
        {
            start.Environment[variable] = value;
        }

        return start;
    }

    private sealed record Worker(string Name, string Kind, Process Process);
}
