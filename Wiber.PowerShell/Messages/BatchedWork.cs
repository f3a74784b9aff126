using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Wiber.PowerShell.Errors;
using Wiber.PowerShell.Pipeline;

namespace Wiber.PowerShell.Messages;

/// <summary>Processes a cmdlet's input in the background, one batch at a time. The items that arrive during a batch form the next one.</summary>
/// <typeparam name="T">An item, whose text is the target of its error.</typeparam>
/// <param name="cmdlet">The cmdlet, on whose thread the results are written.</param>
/// <param name="run">Processes a batch, and reports each rejected item. An exception ends the pipeline, unless the batch has one item.</param>
internal sealed class BatchedWork<T>(WiberCommand cmdlet, Func<List<T>, CancellationToken, Task> run) : IDisposable
    where T : notnull
{
    private const int BatchMax = 500;

    /// <summary>Input that is slower than this gets each result before the next item is read.</summary>
    private static readonly TimeSpan SlowPace = TimeSpan.FromMilliseconds(50);

    /// <summary>With -ErrorAction Stop, no item may be processed after one that has failed.</summary>
    private readonly bool _stopsAtItem = cmdlet.StopsOnError || cmdlet.StopsOnWarning;
    private readonly Lock _gate = new();
    private readonly ConcurrentQueue<(Action Write, Exception? Error)> _results = new();
    private List<T>? _open;
    private Task _last = Task.CompletedTask;
    private bool _isStopped;
    private long _processedCount;
    private long _lastInput;

    /// <summary>Queues an item, and writes the results that have arrived.</summary>
    /// <param name="item">The item.</param>
    /// <param name="waits">Whether to wait for its result.</param>
    public void Add(T item, bool waits = false)
    {
        lock (_gate)
        {
            if (_open is null)
            {
                _open = [];
                _last = RunAfterAsync(_last, _open);
            }

            _open.Add(item);
            waits |= _open.Count >= BatchMax;
        }

        // A consumer commits a message when the pipeline has returned from it.
        WriteResults(waits || _stopsAtItem || ReceiveWiberMessageCommand.IsConsuming || Stopwatch.GetElapsedTime(_lastInput) > SlowPace);
        _lastInput = Stopwatch.GetTimestamp();
    }

    /// <summary>Waits for all items, and writes their results.</summary>
    public void Complete() => WriteResults(waits: true);

    /// <summary>Has the cmdlet's thread write the result of an item.</summary>
    public void Report(T item, Action write, Exception? error = null) => _results.Enqueue((() => cmdlet.Guard(item.ToString(), write), error));

    public void Fail(T item, Exception error) => Report(item, () => ExceptionDispatchInfo.Throw(error), error);

    /// <summary>Finishes the accepted items even if an earlier command has failed. After Ctrl+C, they are canceled.</summary>
    public void Dispose()
    {
        _last.GetAwaiter().GetResult();
        cmdlet.ReportIfAbandoned(_results.FirstOrDefault(result => result.Error is not null).Error);
    }

    private void WriteResults(bool waits)
    {
        if (waits)
        {
            cmdlet.AwaitStarted(_last);
        }

        while (_results.TryDequeue(out (Action Write, Exception? Error) result))
        {
            result.Write();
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
            if (!_isStopped)
            {
                await run(batch, cmdlet.StopToken).ConfigureAwait(false);
                _processedCount += batch.Count;
            }
        }
        catch (Exception error) when (batch.Count == 1 && FailureCatalog.Find(error) is { EndsPipeline: false })
        {
            Fail(batch[0], error);
        }
        catch (Exception error)
        {
            _isStopped = true;
            string target = batch.Count == 1 ? $"{batch[0]}" : $"{batch[0]} to {batch[^1]}";
            Exception reported = error is WiberApiException api && (_processedCount > 0 || batch.Count > 1)
                ? new WiberApiException(
                    api.Code, api.Status, $"stopped at {target}, whose result is unknown, after {_processedCount} items: {api.Detail}", api)
                : error;
            _results.Enqueue((() => cmdlet.Guard(target, () => ExceptionDispatchInfo.Throw(reported), isEnd: true), reported));
        }
    }
}
