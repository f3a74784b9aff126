using System.Collections.Concurrent;
using Wiber.Admin.Processes;

namespace Wiber.PowerShell.Handlers;

/// <summary>The thread that owns a runspace and runs its attempts, one at a time. Blocking pool threads would delay heartbeats.</summary>
internal sealed class ScriptRunner : IDisposable
{
    /// <summary>The stack size of PowerShell's own pipeline threads.</summary>
    private const int StackBytes = 10_000_000;

    /// <summary>How long a stopped script block may take to end. PowerShell cannot interrupt a .NET call.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    private readonly BlockingCollection<ScriptAttempt> _attempts = [];
    private readonly TaskCompletionSource _closed = new();
    private HandlerRunspace? _runspace;

    /// <param name="open">Opens the runspace for the first attempt.</param>
    public ScriptRunner(Func<HandlerRunspace> open)
    {
        var thread = new Thread(() => Run(open), StackBytes) { IsBackground = true, Name = "Wiber handler" };
        if (OperatingSystem.IsWindows())
        {
            // As in pwsh, because WPF and many COM objects need it.
            _ = thread.TrySetApartmentState(ApartmentState.STA);
        }

        thread.Start();
    }

    public bool IsOpen => _runspace is { IsOpen: true };

    /// <summary>Completes when the runspace is closed.</summary>
    public Task Closed => _closed.Task;

    /// <summary>Returns when the attempt has an outcome, or is stuck after it was stopped.</summary>
    public async Task RunOrStopAsync(ScriptAttempt attempt, CancellationToken cancellationToken)
    {
        _attempts.Add(attempt, CancellationToken.None);
        Task running = attempt.Outcome.Task;
        await running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
        {
            ForcedExit.Enable();
            await attempt.Stop().WaitAsync(ProcessTree.Notice + StopTimeout, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await running.WaitAsync(StopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Closes the runspace once its attempt has ended. It does not wait, so the runner's thread may call it.</summary>
    public void Dispose() => _attempts.CompleteAdding();

    private void Run(Func<HandlerRunspace> open)
    {
        foreach (ScriptAttempt attempt in _attempts.GetConsumingEnumerable())
        {
            // The consumer continues inline, so a message that is already fetched starts without a thread switch.
            try
            {
                attempt.Outcome.SetResult((_runspace ??= open()).Run(attempt));
            }
            catch (Exception error) when (!attempt.Outcome.Task.IsCompleted)
            {
                attempt.Outcome.SetException(error);
            }
        }

        _runspace?.Dispose();
        _closed.SetResult();
    }
}
