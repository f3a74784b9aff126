using System.Diagnostics;
using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Testing;

namespace Wiber.Trials;

/// <summary>
/// Compares builds of the programs, each a folder that deploy/packages.proj has published, in turns: what a cluster's start costs, and how
/// long a command takes.
/// </summary>
internal static class StartsTrial
{
    private const int Rounds = 7;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(2);

    private static readonly string[] Columns =
    [
        "three nodes to the first acknowledged message, ms", "processor until then, ms", "their memory after 2 s, MB",
        "wiber status, ms", "wiber send, ms", "wiber demo, ms",
    ];

    public static async Task<int> RunAsync(string[] folders)
    {
        var measured = folders.ToDictionary(folder => folder, _ => new List<double[]>());

        // The first round brings the files into memory, and counts for none.
        for (int round = 0; round <= Rounds; round++)
        {
            foreach (string folder in folders)
            {
                double[] figures = await MeasureAsync(folder);
                if (round > 0)
                {
                    measured[folder].Add(figures);
                }
            }
        }

        Console.WriteLine($"| medians of {Rounds} | {string.Join(" | ", folders)} |");
        Console.WriteLine($"|---|{string.Concat(Enumerable.Repeat("---|", folders.Length))}");
        for (int column = 0; column < Columns.Length; column++)
        {
            IEnumerable<string> cells = folders.Select(
                folder => $"{measured[folder].Select(figures => figures[column]).Median():N0}");
            Console.WriteLine($"| {Columns[column]} | {string.Join(" | ", cells)} |");
        }

        return 0;
    }

    private static async Task<double[]> MeasureAsync(string folder)
    {
        string console = Find(folder, "wiber");
        var options = new NodeProcessOptions { ExecutablePath = Find(folder, "wiber-node") };
        DirectoryInfo home = Directory.CreateTempSubdirectory("wiber-starts-");
        var config = new ClusterConfig(
            "starts", Path.Combine(home.FullName, ClusterConfig.DefaultFileName), "data", new RaftOptions(), FreePorts.PickNodes(3));
        config.Save();
        NodeProcess[] nodes = [.. config.Nodes.Select(node => new NodeProcess(config, node, options))];
        try
        {
            long start = Stopwatch.GetTimestamp();
            using var client = new WiberClient(config);
            int[] pids = await Task.WhenAll(nodes.Select(node => node.StartAsync()));
            await client.PublishAsync("starts", OutgoingMessage.Text("first"));
            double first = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            double processor = Sum(pids, process => process.TotalProcessorTime.TotalMilliseconds);
            await Task.Delay(Rest);
            double memory = Sum(pids, process => process.WorkingSet64) / 1e6;
            double status = await TimeAsync(console, "status", "--config", config.FilePath);
            double send = await TimeAsync(console, "send", "starts", "second", "--config", config.FilePath);
            await Task.WhenAll(nodes.Select(node => node.StopAsync()));
            return [first, processor, memory, status, send, await TimeAsync(console, "demo")];
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.KillAsync()));
            home.Delete(recursive: true);
        }
    }

    /// <summary>A portable program has no executable.</summary>
    private static string Find(string folder, string program) =>
        Path.GetFullPath(Path.Combine(folder, program)) is var path && File.Exists(path) ? path : $"{path}.dll";

    private static double Sum(int[] pids, Func<Process, double> figure) => pids.Sum(pid =>
    {
        using Process process = Process.GetProcessById(pid);
        return figure(process);
    });

    private static async Task<double> TimeAsync(string program, params string[] arguments)
    {
        ProcessStartInfo command = NodeExecutable.StartOf(program);
        command.RedirectStandardOutput = true;
        Array.ForEach(arguments, command.ArgumentList.Add);
        long start = Stopwatch.GetTimestamp();
        using Process process = Process.Start(command)!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return process.ExitCode == 0
            ? Stopwatch.GetElapsedTime(start).TotalMilliseconds
            : throw new InvalidOperationException($"{program} {string.Join(' ', arguments)} ended with {process.ExitCode}: {output}");
    }
}
