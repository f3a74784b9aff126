using System.ComponentModel;
using System.Diagnostics;

namespace Wiber.Admin.Processes;

/// <summary>
/// A child process with its descendants: the program of a job, an isolated PowerShell, or the worker of a service. On Windows and
/// Linux, they are killed if this process ends before the disposal. Disposal leaves them running.
/// </summary>
internal sealed class SupervisedProcess : IDisposable
{
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(10);

    private readonly ProcessTree _tree = new();
    private readonly string? _tag;

    private SupervisedProcess(ProcessStartInfo start, bool endsWithParent)
    {
        PipeSignal.RestoreForPrograms();
        start.RedirectStandardError = true;

        // Ctrl+Break reaches every process of a console, and makes PowerShell execute its unread standard input. So the process
        // gets a hidden console of its own, from which it cannot write to this one.
        start.CreateNoWindow = true;
        _tag = endsWithParent ? KillSentinel.Add(start) : null;
        try
        {
            Process process = Process.Start(start)!;
            (Id, Error) = (process.Id, process.StandardError);
            Output = start.RedirectStandardOutput ? process.StandardOutput : null;
            if (start.RedirectStandardInput)
            {
                process.StandardInput.Close();
            }

            // The ID covers a program that clears its environment.
            _tree.Guard(endsWithParent ? [Id] : []);
            Exit = WaitAsync(process);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public int Id { get; }

    /// <summary>Completes with the exit code.</summary>
    public Task<int> Exit { get; }

    /// <summary>The standard error, which its reader closes.</summary>
    public StreamReader Error { get; }

    /// <summary>The standard output, which its reader closes, or null if it is not redirected.</summary>
    public StreamReader? Output { get; }

    /// <summary>Starts a process. If its standard input is redirected, it is empty.</summary>
    /// <param name="start">The program.</param>
    /// <param name="endsWithParent">False for a child that detects the end of this process, and then stops gracefully.</param>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static SupervisedProcess Start(ProcessStartInfo start, bool endsWithParent = true) => new(start, endsWithParent);

    /// <summary>Waits for the exit, and calls <see cref="StopAsync"/> if the token is canceled first.</summary>
    /// <returns>Whether the process has exited by itself.</returns>
    public async Task<bool> WaitOrStopAsync(Func<TimeSpan> notice, CancellationToken stop)
    {
        await ((Task)Exit).WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (Exit.IsCompleted)
        {
            return true;
        }

        await StopAsync(notice).ConfigureAwait(false);
        return false;
    }

    /// <summary>Stops the process and its descendants, as <see cref="ProcessTree.Stop"/> does.</summary>
    public Task StopAsync(Func<TimeSpan> notice) => OwnThread.Run(() => _tree.Stop(Exit.IsCompleted ? [] : [Id], notice));

    /// <summary>On Unix, kills the descendants whose parent has exited. The process must have led a session.</summary>
    public Task KillOrphansAsync() => OwnThread.Run(() =>
    {
        ProcessGroup.Kill(Id);

        // A program such as timeout leaves the process group.
        KillSentinel.Kill(_tag!, KillTimeout);
    });

    public void Dispose()
    {
        _tree.Release();
        if (_tag is not null)
        {
            KillSentinel.Remove(_tag);
        }
    }

    private async Task<int> WaitAsync(Process process)
    {
        try
        {
            await process.WaitForExitAsync().ConfigureAwait(false);
            return process.ExitCode;
        }
        finally
        {
            // The ID will be reused.
            _tree.Guard([]);
            process.Dispose();
        }
    }
}

/// <summary>Runs blocking calls on threads of their own, because blocked pool threads would delay a worker's heartbeats.</summary>
internal static class OwnThread
{
    public static Task Run(Action action) =>
        Task.Factory.StartNew(action, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static Task<T> Run<T>(Func<T> function) =>
        Task.Factory.StartNew(function, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
