using System;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading;
using Microsoft.Build.Framework;
using Microsoft.Build.Utilities;

/// <summary>Prints the title of a step, and runs <c>dotnet</c>. Its output appears only if it fails, except for warnings.</summary>
public sealed class RunStep : Task
{
    // A build server that the command has started can keep the output open after the command has exited.
    private const int DrainMs = 2_000;

    private readonly CountdownEvent _openStreams = new CountdownEvent(2);
    private readonly ConcurrentQueue<string> _output = new ConcurrentQueue<string>();

    [Required]
    public string Title { get; set; }

    [Required]
    public string Arguments { get; set; }

    /// <summary>NAME=VALUE pairs for the command, as in the Exec task.</summary>
    public string[] EnvironmentVariables { get; set; } = Array.Empty<string>();

    /// <summary>The advice that follows the error if the command fails.</summary>
    public string Remedy { get; set; }

    /// <summary>True to print all output immediately.</summary>
    public bool ShowsOutput { get; set; }

    public override bool Execute()
    {
        Log.LogMessage(MessageImportance.High, Title);
        Log.LogCommandLine(MessageImportance.Normal, "dotnet " + Arguments);
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet", Arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string variable in EnvironmentVariables)
        {
            string[] parts = variable.Split(new[] { '=' }, 2);
            start.Environment[parts[0]] = parts[1];
        }

        using Process process = Process.Start(start);
        process.OutputDataReceived += OnLine;
        process.ErrorDataReceived += OnLine;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();

        // Without a timeout, this would also wait for the end of the output.
        process.WaitForExit(int.MaxValue);
        _openStreams.Wait(DrainMs);
        process.CancelOutputRead();
        process.CancelErrorRead();
        if (process.ExitCode != 0)
        {
            Array.ForEach(_output.ToArray(), Print);
            Print("The command was: dotnet " + Arguments);
            Log.LogError("{0} failed with exit code {1}. {2}", Title, process.ExitCode, Remedy);
        }

        return process.ExitCode == 0;
    }

    private void OnLine(object sender, DataReceivedEventArgs line)
    {
        if (line.Data is null)
        {
            _openStreams.Signal();
        }
        else if (ShowsOutput || line.Data.Contains(": warning "))
        {
            Print(line.Data);
        }
        else if (line.Data.Length > 0)
        {
            _output.Enqueue(line.Data);
        }
    }

    private void Print(string line) => Log.LogMessage(MessageImportance.High, "  {0}", line);
}
