using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Wiber.Client.Processes;

namespace Wiber.Tui.Handlers;

/// <summary>A program that handles one message.</summary>
/// <param name="pid">Its process ID.</param>
/// <param name="exit">Completes with its exit code.</param>
/// <param name="error">Its standard error, which the reader closes.</param>
/// <param name="output">Its standard output, which the reader closes, or null if that is not redirected.</param>
internal sealed partial class RunningProgram(int pid, Task<int> exit, StreamReader error, StreamReader? output) : IDisposable
{
    private readonly ProcessTree _tree = new();
    private Task<int> _exit = exit;

    public int Id => pid;

    public Task<int> Exit => _exit;

    public StreamReader Error => error;

    public StreamReader? Output => output;

    public static bool SharesProcessGroup(bool usesTerminal) => !OperatingSystem.IsWindows() && (usesTerminal || !SessionStarter.IsNeeded);

    /// <summary>Returns the encoding of a new console on Windows.</summary>
    public static Encoding GetConsoleEncoding() => CodePagesEncodingProvider.Instance.GetEncoding(GetOEMCP()) ?? Encoding.UTF8;

    /// <summary>Starts a program. On Windows and Linux, it and its descendants are killed if this process ends first.</summary>
    /// <param name="start">The program.</param>
    /// <param name="openInput">Opens its standard input.</param>
    /// <param name="usesTerminal">Whether the program may prompt on a Unix terminal, and therefore also receives its Ctrl+C.</param>
    public static RunningProgram Start(ProcessStartInfo start, Func<SafeHandle> openInput, bool usesTerminal)
    {
        string tag = KillSentinel.Add(start);
        try
        {
            RunningProgram program = Launch(start, openInput, usesTerminal);

            // The ID covers a program that clears its environment.
            string id = KillSentinel.Add(program.Id);
            program._exit = ReleaseAsync(program._exit, tag, id);
            return program;
        }
        catch
        {
            KillSentinel.Remove(tag);
            throw;
        }
    }

    /// <summary>Stops the program and its descendants, as <see cref="ProcessTree.Stop"/> does.</summary>
    public Task StopAsync(Func<TimeSpan> notice) =>
        Task.Factory.StartNew(() => Stop(notice), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Dispose() => _tree.Dispose();

    private static RunningProgram Launch(ProcessStartInfo start, Func<SafeHandle> openInput, bool usesTerminal)
    {
        PipeSignal.RestoreForPrograms();
        if (OperatingSystem.IsWindows())
        {
            // Ctrl+Break reaches every process of a console, and makes PowerShell execute its unread standard input. So the program
            // gets a hidden console of its own, from which it cannot write to the worker's.
            start.CreateNoWindow = true;

            // A new console has the system's code page, whereas Process would decode with that of the worker's.
            start.StandardErrorEncoding = GetConsoleEncoding();
            start.StandardOutputEncoding = start.RedirectStandardOutput ? start.StandardErrorEncoding : null;
        }
        else if (!SharesProcessGroup(usesTerminal))
        {
            return SessionStarter.Start(start, openInput);
        }

        Process process = ProgramStarter.Start(start, openInput);
        (int id, StreamReader errors) = (process.Id, process.StandardError);
        StreamReader? redirected = start.RedirectStandardOutput ? process.StandardOutput : null;
        var program = new RunningProgram(id, WaitAsync(process), errors, redirected);
        if (OperatingSystem.IsWindows())
        {
            program._tree.Add(id);
        }

        return program;
    }

    /// <summary>Delays the exit, so that a worker that then ends cannot kill the processes that the program left.</summary>
    private static async Task<int> ReleaseAsync(Task<int> exit, params string[] targets)
    {
        try
        {
            return await exit;
        }
        finally
        {
            Array.ForEach(targets, KillSentinel.Remove);
        }
    }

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
        }

        _tree.Stop(notice);
    }

    [LibraryImport("kernel32")]
    private static partial int GetOEMCP();
}
