using System.Diagnostics;

namespace Wiber.Admin.Processes;

/// <summary>A daemon that was just started, and the streams on which it says how that went.</summary>
/// <param name="Process">The process; its exit code can be asked for.</param>
/// <param name="Output">Its standard output.</param>
/// <param name="Error">Its standard error.</param>
internal sealed record StartedDaemon(Process Process, StreamReader Output, StreamReader Error) : IDisposable
{
    /// <summary>Starts a program with nothing to read on its standard input.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The system did not start it.</exception>
    public static StartedDaemon Start(ProcessStartInfo start)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsProcessStart.Run(start);
        }

        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        Process process = Process.Start(start)!;
        process.StandardInput.Close();
        return new StartedDaemon(process, process.StandardOutput, process.StandardError);
    }

    public void Dispose()
    {
        Output.Dispose();
        Error.Dispose();
        Process.Dispose();
    }
}
