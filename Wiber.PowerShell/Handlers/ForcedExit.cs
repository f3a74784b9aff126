using System.Management.Automation.Runspaces;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Handlers;

/// <summary>
/// Lets pwsh exit although a script block has left a stuck call, in its own runspace or in one that it started, as ForEach-Object
/// -Parallel does. After its session ends, pwsh waits for each open runspace to close, and .NET then waits for the foreground threads.
/// </summary>
internal static class ForcedExit
{
    private const int PollMs = 50;

    private static int _isEnabled;

    /// <summary>Limits both waits. It does nothing in another host, which owns its process.</summary>
    public static void Enable()
    {
        if (Interlocked.Exchange(ref _isEnabled, 1) == 0 && EngineInternals.PrimaryRunspace is { } session)
        {
            session.StateChanged += (_, change) =>
            {
                if (change.RunspaceStateInfo.State == RunspaceState.Closed)
                {
                    CloseRunspaces();
                    ExitAfter(Thread.CurrentThread);
                }
            };
        }
    }

    /// <summary>pwsh skips a runspace that has begun to close.</summary>
    private static void CloseRunspaces()
    {
        Runspace[] open = [.. EngineInternals.Runspaces.Where(IsOpen)];
        Task closed = Task.WhenAll(open.Select(runspace =>
            Task.Factory.StartNew(runspace.Dispose, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        do
        {
            Task.WaitAny([closed], ScriptRunner.StopTimeout);
        }
        while (!closed.IsCompleted && Array.Exists(open, IsOpen));

        static bool IsOpen(Runspace runspace) => runspace.RunspaceStateInfo.State == RunspaceState.Opened;
    }

    /// <summary>The exit code is known only after the main thread has returned it.</summary>
    private static void ExitAfter(Thread main) => new Thread(() =>
    {
        while (main.IsAlive)
        {
            Thread.Sleep(PollMs);
        }

        // If no foreground thread is left, the process ends by itself in this time.
        Thread.Sleep(ScriptRunner.StopTimeout);
        Environment.Exit(Environment.ExitCode);
    })
    { IsBackground = true }.Start();
}
