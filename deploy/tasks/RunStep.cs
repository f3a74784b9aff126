using System;
using System.Diagnostics;
using System.Threading;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>Runs <c>dotnet</c>, and repeats the title of the step while it runs, because compilers print nothing for minutes.</summary>
public sealed class RunStep : Task
{
    private const int IntervalMs = 10_000;

    // A build server that the command has started can keep the output open after the command has exited.
    private const int DrainMs = 2_000;

    private readonly CountdownEvent _openStreams = new CountdownEvent(2);

    [Required]
    public string Title { get; set; }

    [Required]
    public string Arguments { get; set; }

    public override bool Execute()
    {
        Log.LogMessage(MessageImportance.High, Title);
        Log.LogCommandLine(MessageImportance.Normal, "dotnet " + Arguments);
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", Arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        Stopwatch elapsed = Stopwatch.StartNew();
        using Process process = Process.Start(start);
        process.OutputDataReceived += OnLine;
        process.ErrorDataReceived += OnLine;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        while (!process.WaitForExit(IntervalMs))
        {
            Log.LogMessage(MessageImportance.High, "  {0} ({1:F0} s)", Title, elapsed.Elapsed.TotalSeconds);
        }

        _openStreams.Wait(DrainMs);
        process.CancelOutputRead();
        process.CancelErrorRead();
        if (process.ExitCode != 0)
        {
            Log.LogError("{0} failed with exit code {1}: dotnet {2}", Title, process.ExitCode, Arguments);
        }

        return process.ExitCode == 0;
    }

    private void OnLine(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null)
        {
            _openStreams.Signal();
        }
        else if (line.Data.Length > 0)
        {
            Log.LogMessage(MessageImportance.High, "  {0}", line.Data);
        }
    }
}
