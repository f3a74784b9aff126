using System.Management.Automation;
using System.Reflection;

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
    private int Unfinished => DownstreamCommands.Read(_tasks, "IsOpen") is false ? 0 : Volatile.Read(ref _unfinished);

    /// <summary>
    /// Starts counting. Returns null without ForEach-Object -Parallel, with -AsJob, and on an engine with other internals.
    /// </summary>
    public static ParallelThrottle? Attach(ICommandRuntime runtime)
    {
        object? command = DownstreamCommands.FindParallel(runtime);
        FieldInfo? field = command?.GetType().GetField("_taskCollection", BindingFlags.Instance | BindingFlags.NonPublic);
        if (field?.GetValue(command) is not { } tasks
            || tasks.GetType().GetEvent("DataAdding") is not { } adding
            || DownstreamCommands.Read(command, "ThrottleLimit") is not int limit)
        {
            return null;
        }

        var throttle = new ParallelThrottle(tasks, limit);
        adding.AddEventHandler(tasks, new EventHandler<DataAddingEventArgs>((_, added) => throttle.Track(added.ItemAdded)));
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

    private void Track(object task)
    {
        if (task.GetType().GetEvent("StateChanged") is { } changed)
        {
            Interlocked.Increment(ref _unfinished);
            changed.AddEventHandler(task, new EventHandler<PSInvocationStateChangedEventArgs>(OnStateChanged));
        }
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
