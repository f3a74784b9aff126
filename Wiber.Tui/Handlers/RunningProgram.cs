using System.Diagnostics;
using System.Runtime.InteropServices;
using Wiber.Client.Processes;

namespace Wiber.Tui.Handlers;

/// <summary>A program that handles one message.</summary>
/// <param name="pid">Its process ID.</param>
/// <param name="exit">Completes with its exit code.</param>
/// <param name="error">Its standard error, which the reader closes.</param>
/// <param name="output">Its standard output, which the reader closes, or null if that is not redirected.</param>
internal sealed partial class RunningProgram(int pid, Task<int> exit, StreamReader error, Stream? output) : IDisposable
{
    private const int CtrlBreakEvent = 1;

    private readonly ProcessTree _tree = new();

    public Task<int> Exit => exit;

    public StreamReader Error => error;

    public Stream? Output => output;

    public static bool SharesProcessGroup(bool usesTerminal) => !OperatingSystem.IsWindows() && (usesTerminal || !SessionStarter.IsNeeded);

    /// <summary>Starts a program.</summary>
    /// <param name="start">The program.</param>
    /// <param name="input">Its standard input.</param>
    /// <param name="usesTerminal">Whether the program may prompt on a Unix terminal, and therefore also receives its Ctrl+C.</param>
    public static RunningProgram Start(ProcessStartInfo start, byte[] input, bool usesTerminal)
    {
        if (OperatingSystem.IsWindows())
        {
            // The group ignores Ctrl+C, and can be sent a Ctrl+Break of its own.
            start.CreateNewProcessGroup = true;
        }
        else if (!SharesProcessGroup(usesTerminal))
        {
            return SessionStarter.Start(start, input);
        }

        Process process = ProgramStarter.Start(start, input);
        (int id, StreamReader errors) = (process.Id, process.StandardError);
        Stream? reply = start.RedirectStandardOutput ? process.StandardOutput.BaseStream : null;
        var program = new RunningProgram(id, WaitAsync(process), errors, reply);
        if (OperatingSystem.IsWindows())
        {
            program._tree.Add(id);
        }

        return program;
    }

    /// <summary>Sends SIGTERM or Ctrl+Break to the program and its descendants, and kills those that outlast the notice.</summary>
    public Task StopAsync(Func<TimeSpan> notice) =>
        Task.Factory.StartNew(() => Stop(notice), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Dispose() => _tree.Dispose();

    private static async Task<int> WaitAsync(Process process)
    {
        using (process)
        {
            await process.WaitForExitAsync();
            return process.ExitCode;
        }
    }

    private void Stop(Func<TimeSpan> notice)
    {
        if (!OperatingSystem.IsWindows())
        {
            _tree.Add(pid);
            _tree.Terminate();
            _tree.WaitForExit(notice);
        }
        else if (_tree.IsRunning && GenerateConsoleCtrlEvent(CtrlBreakEvent, pid))
        {
            _tree.WaitForExit(notice);
        }

        _tree.Kill();
    }

    [LibraryImport("kernel32")]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GenerateConsoleCtrlEvent(int kind, int processGroup);
}
