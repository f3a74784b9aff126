using System.Management.Automation;

namespace Wiber.PowerShell.Pipeline;

/// <summary>
/// Counts the unfinished script blocks of a downstream ForEach-Object -Parallel. That cmdlet buffers its input without limit, so
/// a queue worker that did not wait for a free slot would lease the whole queue.
/// </summary>
internal sealed class ParallelThrottle
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly object _tasks;
    private readonly int _limit;
    private volatile TaskCompletionSource _finished = new();
    private int _unfinished;

    private ParallelThrottle(object tasks, int limit) => (_tasks, _limit) = (tasks, limit);

    public bool IsIdle => Unfinished == 0;

    /// <summary>After -TimeoutSeconds, the collection is closed and the script blocks in it never start.</summary>
    private int Unfinished => ReadProperty(_tasks, "IsOpen") is false ? 0 : Volatile.Read(ref _unfinished);

    /// <summary>Starts counting. Returns null without ForEach-Object -Parallel, and with -AsJob.</summary>
    public static ParallelThrottle? Attach(ICommandRuntime runtime)
    {
        if (EngineInternals.FindParallel(runtime) is not { } command || EngineInternals.TasksOf(command) is not { } tasks)
        {
            return null;
        }

        var throttle = new ParallelThrottle(tasks, (int)ReadProperty(command, "ThrottleLimit"));
        tasks.GetType().GetEvent(nameof(PSDataCollection<>.DataAdding))!
            .AddEventHandler(tasks, new EventHandler<DataAddingEventArgs>((_, added) => throttle.Track(added.ItemAdded)));
        return throttle;
    }

    public async Task WaitForSlotAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            _finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Interlocked.MemoryBarrier();
            if (Unfinished < _limit)
            {
                return;
            }

            await _finished.Task.WaitAsync(CheckInterval, cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Reads a public property of a type that the reference assembly cannot name.</summary>
    private static object ReadProperty(object owner, string name) => owner.GetType().GetProperty(name)!.GetValue(owner)!;

    private void Track(object task)
    {
        Interlocked.Increment(ref _unfinished);
        EngineInternals.WatchTask(task, OnStateChanged);
    }

    private void OnStateChanged(object? task, PSInvocationStateChangedEventArgs change)
    {
        PSInvocationState state = change.InvocationStateInfo.State;
        if (state is PSInvocationState.Completed or PSInvocationState.Failed or PSInvocationState.Stopped)
        {
            Interlocked.Decrement(ref _unfinished);
            _finished.TrySetResult();
        }
    }
}
