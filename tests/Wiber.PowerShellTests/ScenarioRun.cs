using System.Diagnostics;
using System.Reflection;
using System.Text.Json;

namespace Wiber.PowerShellTests;

/// <summary>A scenario, and what became of it.</summary>
/// <param name="Name">The names of its blocks and its own.</param>
/// <param name="File">Where it is written.</param>
/// <param name="Line">The line there.</param>
/// <param name="Outcome">Pester's word for it.</param>
/// <param name="Duration">How long it took.</param>
/// <param name="Failure">Why it failed; empty if it did not.</param>
internal sealed record Scenario(string Name, string File, int Line, string Outcome, TimeSpan Duration, string Failure);

/// <summary>Runs Pester in a PowerShell process, by the script <c>Invoke-Scenario.ps1</c>.</summary>
internal static class ScenarioRun
{
    // No file takes a third of it on two cores; this only ends what hangs.
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(15);

    private const int OutputLinesShown = 40;

    public static string[] FindFiles() =>
        [.. Directory.GetFiles(Place("Scenarios"), "*.Tests.ps1").Order(StringComparer.Ordinal)];

    /// <summary>Finds all scenarios and runs none.</summary>
    public static Task<IReadOnlyList<Scenario>> ListAsync(CancellationToken cancellation) =>
        StartAsync(FindFiles(), "-List", cancellation);

    /// <summary>Runs the scenarios of a file.</summary>
    /// <param name="file">The file.</param>
    /// <param name="names">Which of them; all if it is missing.</param>
    /// <param name="cancellation">Ends the process.</param>
    public static async Task<IReadOnlyList<Scenario>> RunAsync(
        string file, IReadOnlyList<string>? names, CancellationToken cancellation)
    {
        if (names is null)
        {
            return await StartAsync([file], "", cancellation).ConfigureAwait(false);
        }

        string only = Path.GetTempFileName();
        try
        {
            await File.WriteAllLinesAsync(only, names, cancellation).ConfigureAwait(false);
            return await StartAsync([file], $"-Only {Quote(only)}", cancellation).ConfigureAwait(false);
        }
        finally
        {
            File.Delete(only);
        }
    }

    private static async Task<IReadOnlyList<Scenario>> StartAsync(string[] files, string option, CancellationToken cancellation)
    {
        string results = Path.GetTempFileName();
        try
        {
            string script = Path.Combine(Place("Scenarios"), "Invoke-Scenario.ps1");
            string command = $"& {Quote(script)} -Pester {Quote(Place("Pester"))} -Result {Quote(results)} "
                + $"-Path {string.Join(",", files.Select(Quote))} {option}";
            (int exitCode, Queue<string> output) = await RunPowerShellAsync(command, cancellation).ConfigureAwait(false);
            string[] lines = await File.ReadAllLinesAsync(results, cancellation).ConfigureAwait(false);

            // A PowerShell for Windows, on Wine, has other words for the same path.
            List<Scenario> scenarios = [.. lines.Select(line => JsonSerializer.Deserialize<Scenario>(line)!)
                .Select(scenario => scenario with { File = files.Single(file => scenario.File.EndsWith(Path.GetFileName(file), StringComparison.Ordinal)) })];
            if (exitCode != 0 || scenarios.Count == 0)
            {
                string failure = $"PowerShell ended with exit code {exitCode}:\n{string.Join("\n", output)}";
                scenarios.Add(new Scenario("(comes to its end)", files[0], 1, "Failed", TimeSpan.Zero, failure));
            }

            return scenarios;
        }
        finally
        {
            File.Delete(results);
        }
    }

    /// <summary>Runs a command; gives the exit code and the last lines of what it wrote.</summary>
    private static async Task<(int ExitCode, Queue<string> Output)> RunPowerShellAsync(
        string command, CancellationToken cancellation)
    {
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetTempPath(),
        };
        if (Environment.GetEnvironmentVariable("WIBER_PWSH") is { Length: > 0 } other)
        {
            start.FileName = other;
            start.Environment["WIBER_POWERSHELL_PACKAGE"] = Place("PowerShellPackage");
        }
        else
        {
            start.ArgumentList.Add(Place("PowerShell"));
        }

        foreach (string argument in (string[])["-NoProfile", "-NonInteractive", "-Command", command])
        {
            start.ArgumentList.Add(argument);
        }

        start.Environment["WIBER_MODULE"] = Place("Module");
        start.Environment["WIBER_VALUE_SERVICE"] = Place("ValueService");
        start.Environment["WIBER_OTHER_TOMLYN"] = Place("OtherTomlyn");
        start.Environment["POWERSHELL_TELEMETRY_OPTOUT"] = "1";
        start.Environment["POWERSHELL_UPDATECHECK"] = "Off";

        using Process process = Process.Start(start)!;
        process.StandardInput.Close();
        var output = new Queue<string>();
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        deadline.CancelAfter(TimeMax);
        try
        {
            await process.WaitForExitAsync(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }

        return (process.ExitCode, output);

        void Keep(string? line)
        {
            lock (output)
            {
                if (line is not null)
                {
                    output.Enqueue(line);
                }

                if (output.Count > OutputLinesShown)
                {
                    output.Dequeue();
                }
            }
        }
    }

    private static string Quote(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>What the project file says of where things are.</summary>
    private static string Place(string name) =>
        typeof(ScenarioRun).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(place => place.Key == name).Value!;
}
