using System.Collections.Concurrent;

namespace Wiber.PowerShell.Handlers;

/// <summary>The thread that owns a runspace and runs its attempts, one at a time. Blocking pool threads would delay heartbeats.</summary>
internal sealed class ScriptRunner : IDisposable
{
    /// <summary>The stack size of PowerShell's own pipeline threads.</summary>
    private const int StackBytes = 10_000_000;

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

    public void Start(ScriptAttempt attempt) => _attempts.Add(attempt);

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
