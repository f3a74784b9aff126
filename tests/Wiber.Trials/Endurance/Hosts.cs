using System.Collections.Concurrent;
using System.Diagnostics;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Networks;

namespace Wiber.Trials.Endurance;

/// <summary>The machines of the trial: three for nodes, a spare one, one for other clusters, and one for clients.</summary>
/// <param name="folder">The trial's folder, in which each machine has its own.</param>
/// <param name="interrupted">Ends all waits.</param>
internal sealed class Hosts(string folder, CancellationToken interrupted) : IDisposable
{
    /// <summary>The host of the mirror's target and of restored backups.</summary>
    public const string Elsewhere = "n5";

    public static readonly string[] OfNodes = ["n1", "n2", "n3", "n4"];

    /// <summary>Only ends a wait that hangs. The checker judges the pauses of clients.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly ConcurrentDictionary<(string, string), string> _runners = [];
    private readonly ConcurrentDictionary<string, string> _sessionScripts = new();

    public NodeNetwork Network { get; } = NodeNetwork.Create(OfNodes.Length + 1);

    public string Folder => folder;

    public static string[] Cli
    {
        get
        {
            if (Environment.GetEnvironmentVariable("WIBER_CONSOLE") is { Length: > 0 } path)
            {
                return [Path.GetFullPath(path)];
            }

            ProcessStartInfo start = ConsoleExecutable.CreateStart();
            return [start.FileName, .. start.ArgumentList];
        }
    }

    /// <summary>Replaces a file atomically, with one that only its owner can read.</summary>
    public static void ReplaceFile(string path, string content)
    {
        File.WriteAllText($"{path}.new", content);
        SystemCommand.Run("chmod", "600", $"{path}.new");
        File.Move($"{path}.new", path, overwrite: true);
    }

    /// <summary>Returns a path in the trial's folder, and creates its directory.</summary>
    public string PathOf(string name)
    {
        string path = Path.Combine(folder, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        return path;
    }

    /// <summary>Starts a command in a directory of the trial's folder, and appends its output to a file there.</summary>
    public Process Start(string host, string directory, string log, string[] command)
    {
        // exec keeps the process id.
        const string script = """exec "$@" >> "$0" 2>&1 < /dev/null""";
        return Process.Start(CreateStart(host, directory, ["sh", "-c", script, PathOf(log), InOwnSession("env"), .. command]))!;
    }

    /// <summary>Runs <c>wiber</c>, which must succeed, and returns its output.</summary>
    /// <remarks>Nodes that the command starts run <paramref name="nodeProgram"/>, or this build if it is null.</remarks>
    public async Task<string> RunCliAsync(string host, string directory, string? nodeProgram, string[] arguments)
    {
        ProcessStartInfo start = CreateStart(host, directory, [.. Cli, .. arguments, "--request-timeout", "60"]);
        start.Environment[NodeExecutable.PathVariable] = InOwnSession(nodeProgram ?? NodeExecutable.Locate());
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using Process process = Process.Start(start)!;
        try
        {
            string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync())
                .WaitAsync(Timeout, interrupted);
            await process.WaitForExitAsync(interrupted);
            return process.ExitCode == 0 ? output[0].Trim() : throw new InvalidOperationException(
                $"wiber {string.Join(' ', arguments)} exited with {process.ExitCode}: {output[1].Trim()}");
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>Returns the process of a node on a host, which starts this build.</summary>
    public NodeProcess ProcessOf(string host, ClusterConfig config, string id) => new(
        config,
        config.FindNode(id)!,
        new NodeProcessOptions { StartTimeout = Timeout, ExecutablePath = RunnerOf(host, InOwnSession(NodeExecutable.Locate())) });

    public Task DelayAsync(TimeSpan time) => Task.Delay(time, interrupted);

    /// <summary>Waits until <paramref name="findObstacle"/> returns null.</summary>
    /// <exception cref="TimeoutException">It did not; the message is the last obstacle.</exception>
    public async Task WaitAsync(Func<Task<string?>> findObstacle)
    {
        long start = Stopwatch.GetTimestamp();
        while (await findObstacle() is { } obstacle)
        {
            await (Stopwatch.GetElapsedTime(start) < Timeout
                ? DelayAsync(TimeSpan.FromMilliseconds(250))
                : throw new TimeoutException($"after {Timeout.TotalSeconds} s, {obstacle}"));
        }
    }

    public Task WaitAsync(Func<bool> condition, string obstacle) =>
        WaitAsync(() => Task.FromResult(condition() ? null : obstacle));

    public void Dispose() => Network.Dispose();

    private string RunnerOf(string host, string program) =>
        _runners.GetOrAdd((host, program), _ => Network.ProgramOn(host, program));

    /// <summary>
    /// Returns a script that runs a program in a session of its own, with the trial's priority. Linux shares the CPUs between
    /// sessions first, and a new session does not inherit a priority, so <c>nice</c> alone would protect no node or client.
    /// </summary>
    private string InOwnSession(string program) => _sessionScripts.GetOrAdd(program, _ =>
    {
        string path = PathOf($"sessions/{Path.GetFileName(program)}-{Guid.NewGuid():N}");

        // Nodes up to release 0.8.0 reject the cluster id that this build's `wiber install` writes.
        bool isReleasedNode = program != "env" && program != NodeExecutable.Locate();
        string adapt = isReleasedNode ? $"sed -i '/^id = \"any\"/d' {ClusterConfig.DefaultFileName}" : "";
        File.WriteAllText(path, $"""
            #!/bin/sh
            {adapt}
            exec setsid sh -c 'nice 2> /dev/null > /proc/self/autogroup; exec "$@"' sh '{program}' "$@"

            """);
        SystemCommand.Run("chmod", "700", path);
        return path;
    });

    private ProcessStartInfo CreateStart(string host, string directory, string[] command)
    {
        var start = new ProcessStartInfo(RunnerOf(host, "env"), command) { WorkingDirectory = PathOf($"{directory}/") };
        foreach (string variable in (string[])["WIBER_CONFIG", "WIBER_TOKEN", "WIBER_TOKEN_FILE", "WIBER_CA"])
        {
            start.Environment.Remove(variable);
        }

        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        start.Environment["POWERSHELL_UPDATECHECK"] = "Off";

        // Thread pools that spin would starve the nodes on a small machine.
        start.Environment["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0";
        return start;
    }
}
