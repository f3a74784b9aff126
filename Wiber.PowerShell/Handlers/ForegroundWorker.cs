using System.Management.Automation;
using System.Runtime.InteropServices;
using Wiber.PowerShell.Connection;
using Wiber.PowerShell.Errors;

namespace Wiber.PowerShell.Handlers;

/// <summary>Implements Register-WiberHandler -Wait. While an instance exists, handlers log to the console.</summary>
internal sealed class ForegroundWorker : IDisposable
{
    private static int _instances;
    private static int _waiting;

    private readonly Guid _session = Session.Id;

    public ForegroundWorker() => Interlocked.Increment(ref _instances);

    public static bool IsLogging => Volatile.Read(ref _instances) > 0;

    /// <summary>Whether a session is in <see cref="Run"/>.</summary>
    public static bool IsActive => Volatile.Read(ref _waiting) > 0;

    /// <summary>Blocks until Ctrl+C, SIGTERM or the end of a handler, and then stops all handlers of the session gracefully.</summary>
    /// <exception cref="CommandException">A handler failed.</exception>
    public void Run(CancellationToken stop)
    {
        IHandlerRun[] runs = [.. HandlerList.Find(_session)];
        if (runs.Length == 0)
        {
            // SIGTERM has arrived during the registration.
            HandlerList.RemoveAll(_session, CancellationToken.None);
            return;
        }

        // Never disposed, because a signal can arrive at any time. PowerShell reports only the first Ctrl+C.
        var endGrace = new CancellationTokenSource();
        int interrupts = 0;
        using var interruption = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ =>
        {
            Array.ForEach(runs, run => run.Interrupt());
            if (Interlocked.Increment(ref interrupts) > 1)
            {
                endGrace.Cancel();
            }
        });
        Interlocked.Increment(ref _waiting);
        try
        {
            WorkerSession.Log($"wiber: handling {string.Join(", ", runs.Select(run => run.Topic).Distinct())}; press Ctrl+C to stop");
            Task.WaitAny([.. runs.Select(run => run.Completion), Task.Delay(Timeout.Infinite, stop)], CancellationToken.None);
            HandlerList.RemoveAll(_session, endGrace.Token);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        if (Array.Find(runs, run => run.Completion.IsFaulted) is { Completion.Exception.InnerException: { } error } failed)
        {
            throw new CommandException(
                new Failure("HandlerFailed", ErrorCategory.OperationStopped, "Fix the cause, and restart the worker.", EndsPipeline: true),
                $"the handler of {failed.Topic} ended: {error.Message}",
                failed.Topic,
                error);
        }
    }

    public void Dispose() => Interlocked.Decrement(ref _instances);
}
