using System.Threading.Channels;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Stores the records of a session's jobs, and acknowledges the jobs that are done in the same request. As in
/// <see cref="JobReporter"/>, one request is in flight at a time, and the records that arrive meanwhile form the next batch.
/// While further jobs are buffered and no caller waits, a batch also lingers. Thread-safe.
/// </summary>
/// <param name="session">The session that holds the jobs.</param>
/// <param name="stalls">Receives the failures of requests.</param>
/// <param name="buffer">The jobs that wait for a slot.</param>
/// <param name="options">The consumer's options.</param>
internal sealed class JobRecorder(QueueSession session, StallWatch stalls, JobBuffer buffer, GroupConsumerOptions options)
{
    /// <summary>In base64, a batch stays within the node's body limit of 1 MiB.</summary>
    private const int BatchBytesMax = 700 * 1024;

    /// <summary>The fields of a record other than its payload.</summary>
    private const int OverheadBytes = 1024;

    private static readonly TimeSpan Linger = TimeSpan.FromMilliseconds(20);

    private readonly object _gate = new();
    private readonly Channel<Write> _writes = Channel.CreateUnbounded<Write>();
    private readonly Dictionary<JobOutput, WiberApiException> _errors = [];
    private TaskCompletionSource? _changed;
    private volatile int _pendingBytes;

    // Completed when the next batch must not linger.
    private volatile TaskCompletionSource _due = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Stores a job's record and acknowledges the job. The job's slot is free meanwhile.</summary>
    public async Task AcknowledgeAsync(LeasedJob job, JobOutput record)
    {
        try
        {
            await StoreAsync(job, record, isDone: true, session.Ended).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            session.Results.Release(job);
        }
    }

    /// <summary>
    /// Stores a record. Even a rejection is retried, and reported as a stall: failing the job would repeat its work, and
    /// acknowledging it would lose its output.
    /// </summary>
    /// <param name="job">The job.</param>
    /// <param name="record">Its record.</param>
    /// <param name="isDone">Whether to acknowledge the job.</param>
    /// <param name="cancellationToken">The token to stop retrying.</param>
    /// <exception cref="OperationCanceledException">The token was canceled, or the job was.</exception>
    public async Task StoreAsync(LeasedJob job, JobOutput record, bool isDone, CancellationToken cancellationToken)
    {
        long startedAt = session.Time.GetTimestamp();
        Update(record, SizeOf(record), error: null);
        try
        {
            while (await TryStoreAsync(record, isDone ? job : null, cancellationToken).ConfigureAwait(false) is { } error)
            {
                Update(record, addedBytes: 0, error);
                stalls.NoteFailure(record, startedAt, "store the output of a job", error.Message);
                TimeSpan backoff = QueueSession.IsRetriable(error) ? RequestLimits.RetryPause : session.PollWait;
                await Task.Delay(backoff, session.Time, cancellationToken).ConfigureAwait(false);
                if (session.Cancellations.Contains(job))
                {
                    throw new OperationCanceledException();
                }
            }
        }
        finally
        {
            stalls.Clear(record);
            Update(record, -SizeOf(record), error: null);
        }
    }

    /// <summary>Sends a record with the next batch, and returns null or the reason why it may not be stored.</summary>
    /// <param name="record">The record.</param>
    /// <param name="done">The job to acknowledge, or null.</param>
    /// <param name="cancellationToken">The token to stop waiting.</param>
    public Task<WiberApiException?> TryStoreAsync(JobOutput record, LeasedJob? done, CancellationToken cancellationToken)
    {
        var write = new Write(record, done, new(TaskCreationOptions.RunContinuationsAsynchronously));
        _writes.Writer.TryWrite(write);
        if (done is null || _pendingBytes >= BatchBytesMax || buffer.IsEmpty)
        {
            _due.TrySetResult();
        }

        return write.Result.Task.WaitAsync(session.Ended).WaitAsync(cancellationToken);
    }

    /// <summary>Waits until another job may start. A record that cannot be stored occupies a slot.</summary>
    public Task WaitForCapacityAsync(CancellationToken cancellationToken) => _pendingBytes == 0
        ? Task.CompletedTask
        : WaitAsync(() => _pendingBytes < 2 * BatchBytesMax && _errors.Count < options.Parallel, cancellationToken);

    /// <summary>Waits until all records are stored, or the session has ended.</summary>
    public Task DrainAsync(CancellationToken cancellationToken) => WaitAsync(() => _pendingBytes == 0, cancellationToken);

    /// <summary>Waits until every record is stored or has failed, and returns one of the errors, or null.</summary>
    public async Task<WiberApiException?> FlushAsync(CancellationToken cancellationToken)
    {
        await WaitAsync(() => _pendingBytes == _errors.Keys.Sum(SizeOf), cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            return _errors.Values.FirstOrDefault();
        }
    }

    /// <summary>Sends records until the session ends.</summary>
    public async Task RunAsync()
    {
        ChannelReader<Write> reader = _writes.Reader;
        while (await reader.WaitToReadAsync(session.Ended).ConfigureAwait(false))
        {
            Task lingering = _due.Task.WaitAsync(Linger, session.Time, session.Ended);
            await lingering.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _due = new(TaskCreationOptions.RunContinuationsAsynchronously);
            var batch = new List<Write>();
            for (int bytes = 0; reader.TryPeek(out Write? next) && (bytes += SizeOf(next.Record)) <= BatchBytesMax; reader.TryRead(out _))
            {
                batch.Add(next);
            }

            if (reader.TryPeek(out _))
            {
                _due.TrySetResult();
            }

            await SendAsync(batch).ConfigureAwait(false);
        }
    }

    /// <summary>JSON escapes a character with up to six bytes.</summary>
    private static int SizeOf(JobOutput record) => record.Payload.Length + (6 * (record.StandardError?.Length ?? 0)) + OverheadBytes;

    private async Task SendAsync(List<Write> batch)
    {
        WiberApiException? error = null;
        try
        {
            // The reporter stops the consumer if BeforeCommit has failed, or if the node has rejected an acknowledgement.
            LeasedJob[] done = [.. batch.Select(write => write.Done).OfType<LeasedJob>()];
            Task callback = done.Length == 0 ? Task.CompletedTask : session.Results.CallBeforeCommitAsync();
            await callback.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            bool acknowledges = callback.IsCompletedSuccessfully;
            JobOutput[] records = [.. batch.Select(write => write.Record)];
            LeaseResponse response = await session.StoreOutputsAsync(records, acknowledges ? done : []).ConfigureAwait(false);
            if (!acknowledges || response.Refused.Count > 0)
            {
                Array.ForEach(done, session.Results.Acknowledge);
            }
        }
        catch (WiberApiException rejection) when (batch.Count > 1 && !QueueSession.IsRetriable(rejection))
        {
            // One record that its topic rejects must not block the others.
            foreach (Write write in batch)
            {
                await SendAsync([write]).ConfigureAwait(false);
            }

            return;
        }
        catch (WiberApiException failure)
        {
            error = failure;
        }

        batch.ForEach(write => write.Result.SetResult(error));
    }

    private void Update(JobOutput record, int addedBytes, WiberApiException? error)
    {
        lock (_gate)
        {
            _pendingBytes += addedBytes;
            _errors.Remove(record);
            if (error is not null)
            {
                _errors.Add(record, error);
            }

            _changed?.SetResult();
            _changed = null;
        }
    }

    private async Task WaitAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (condition())
                {
                    return;
                }

                _due.TrySetResult();
                changed = (_changed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private sealed record Write(JobOutput Record, LeasedJob? Done, TaskCompletionSource<WiberApiException?> Result);
}
