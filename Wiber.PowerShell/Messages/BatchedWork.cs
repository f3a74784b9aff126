using System.Collections.Concurrent;
using System.Diagnostics;
using System.Management.Automation.Runspaces;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>
/// Processes a cmdlet's input in the background, one batch at a time. The items that arrive during a batch form the next one. A
/// rejection fails only its item; after any other failure, the later items fail without a request.
/// </summary>
/// <typeparam name="T">An item, whose text is the target of its error.</typeparam>
internal sealed class BatchedWork<T> : IPendingWork, IDisposable
    where T : notnull
{
    private const int BatchMax = 500;

    /// <summary>Input that is slower than this gets each result before the next item is read.</summary>
    private static readonly TimeSpan SlowPace = TimeSpan.FromMilliseconds(50);

    private readonly WiberCommand _cmdlet;
    private readonly Func<List<T>, CancellationToken, Task> _run;
    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<(T Item, Action Write)> _results = new();
    private List<T>? _open;
    private volatile Task _last = Task.CompletedTask;
    private volatile Exception? _failure;
    private Exception? _refusal;
    private long _lastInput;

    /// <param name="cmdlet">The cmdlet, on whose thread the results are written.</param>
    /// <param name="run">Processes a batch. If it throws, all items of the batch have failed.</param>
    public BatchedWork(WiberCommand cmdlet, Func<List<T>, CancellationToken, Task> run)
    {
        (_cmdlet, _run) = (cmdlet, run);
        OpenSenders.Add(Runspace.DefaultRunspace?.InstanceId ?? Guid.Empty, this);
    }

    /// <summary>Queues an item, and writes the results that have arrived.</summary>
    public void Add(T item)
    {
        bool isFull;
        lock (_gate)
        {
            if (_open is null)
            {
                _open = [];
                _last = RunAfterAsync(_last, _open);
            }

            _open.Add(item);
            isFull = _open.Count >= BatchMax;
        }

        WriteResults(waits: isFull || Stopwatch.GetElapsedTime(_lastInput) > SlowPace);
        _lastInput = Stopwatch.GetTimestamp();
    }

    /// <summary>Waits for all items, and writes their results.</summary>
    public void Complete() => WriteResults(waits: true);

    /// <summary>Has the cmdlet's thread write the result of an item.</summary>
    public void Succeed(T item, Action write) => _results.Enqueue((item, write));

    public void Fail(T item, Exception error)
    {
        if (error is not CommandException && !SendLane.IsRefusal(error))
        {
            _failure = error;
        }

        Interlocked.CompareExchange(ref _refusal, error, null);
        _results.Enqueue((item, () => ExceptionDispatchInfo.Throw(error)));
    }

    public Task FlushAsync(CancellationToken cancellationToken) => _last.WaitAsync(cancellationToken);

    public Exception? TakeRefusal() => Interlocked.Exchange(ref _refusal, null);

    /// <summary>Finishes the accepted items even if another command has ended the pipeline. After Ctrl+C, they are canceled.</summary>
    public void Dispose()
    {
        _last.GetAwaiter().GetResult();
        OpenSenders.Remove(this);
    }

    private void WriteResults(bool waits)
    {
        if (waits)
        {
            _cmdlet.AwaitStarted(_last);
        }

        while (_results.TryDequeue(out (T Item, Action Write) result))
        {
            _cmdlet.Guard(result.Item.ToString(), result.Write);
        }
    }

    private async Task RunAfterAsync(Task previous, List<T> batch)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _open = null;
        }

        try
        {
            await (_failure is { } failure ? Task.FromException(failure) : _run(batch, _cmdlet.StopToken)).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            batch.ForEach(item => Fail(item, error));
        }
    }
}
