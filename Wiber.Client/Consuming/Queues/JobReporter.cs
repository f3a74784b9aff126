using System.Threading.Channels;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Reports the results of a session's jobs. One request is in flight at a time, and the results that arrive meanwhile form the
/// next batch, so a worker does not wait for its acknowledgements. Thread-safe.
/// </summary>
/// <param name="session">The session that holds the jobs.</param>
/// <param name="stalls">Receives the failures of requests.</param>
/// <param name="beforeCommit">See <see cref="GroupConsumerOptions.BeforeCommit"/>.</param>
internal sealed class JobReporter(QueueSession session, StallWatch stalls, Func<CancellationToken, Task>? beforeCommit)
{
    // These two keep a request within the node's body limit of 1 MiB, even with long topic names and escaped reasons.
    private const int BatchMax = 2_000;
    private const int FailuresMax = 32;

    private readonly Lock _gate = new();
    private readonly Channel<JobResult> _pending = Channel.CreateUnbounded<JobResult>(new() { SingleReader = true });

    // Completed with the error that ended the reporter.
    private readonly TaskCompletionSource<Exception> _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Completed, and replaced, whenever a request has to be repeated.
    private volatile TaskCompletionSource<Exception> _stalled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private Task _lastCallback = Task.CompletedTask;

    private enum ResultKind
    {
        Acknowledged,
        Released,
        Postponed,
        Started,
        Failed,
        Flush,
    }

    /// <summary>Completes with the error of the next request that has to be repeated.</summary>
    public Task<Exception> Stalled => _stalled.Task;

    public void Acknowledge(LeasedJob job) => _pending.Writer.TryWrite(new JobResult(ResultKind.Acknowledged, job));

    /// <summary>Returns a job to the queue without counting an attempt.</summary>
    public void Release(LeasedJob job) => _pending.Writer.TryWrite(new JobResult(ResultKind.Released, job));

    /// <summary>Returns a job to the queue for a later time, without counting an attempt.</summary>
    public void Postpone(LeasedJob job, TimeSpan delay) =>
        _pending.Writer.TryWrite(new JobResult(ResultKind.Postponed, job) { DelayMs = (long)delay.TotalMilliseconds });

    /// <summary>Waits until the cluster has confirmed all earlier results.</summary>
    /// <exception cref="WiberApiException">The session has ended, or the results were not confirmed in time.</exception>
    public Task FlushAsync(CancellationToken cancellationToken) =>
        ConfirmAsync(new JobResult(ResultKind.Flush, null), _stalled.Task, cancellationToken);

    /// <summary>Records that a suspect is about to run, so that a crash counts as an attempt. Outlasts an outage.</summary>
    /// <exception cref="WiberApiException">The session has ended, or the request was rejected.</exception>
    public Task StartAsync(LeasedJob job, CancellationToken cancellationToken) =>
        ConfirmAsync(new JobResult(ResultKind.Started, job), _stopped.Task, cancellationToken);

    /// <summary>Records a failed attempt, and returns its outcome if the node reports one. Outlasts an outage.</summary>
    /// <exception cref="WiberApiException">The session has ended, or the request was rejected.</exception>
    public async Task<FailedJob?> FailAsync(LeasedJob job, string reason, bool isPermanent, CancellationToken cancellationToken)
    {
        var result = new JobResult(ResultKind.Failed, job, reason) { IsPermanent = isPermanent };
        LeaseResponse? response = await ConfirmAsync(result, _stopped.Task, cancellationToken).ConfigureAwait(false);
        Message message = job.Message;
        return response!.Failed.FirstOrDefault(
            each => (each.Topic, each.Partition, each.Offset) == (message.Topic, message.Partition, message.Offset));
    }

    /// <summary>Calls <see cref="GroupConsumerOptions.BeforeCommit"/> after its previous call. If that one has failed, so does this.</summary>
    public Task CallBeforeCommitAsync()
    {
        lock (_gate)
        {
            return beforeCommit is null ? Task.CompletedTask : _lastCallback = CallAfterAsync(_lastCallback);
        }

        async Task CallAfterAsync(Task previous)
        {
            await previous.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            await beforeCommit(session.Ended).ConfigureAwait(false);
        }
    }

    /// <summary>Sends results until the session ends or an error stops the consumer.</summary>
    public async Task RunAsync()
    {
        try
        {
            var batch = new List<JobResult>();
            while (await _pending.Reader.WaitToReadAsync(session.Ended).ConfigureAwait(false))
            {
                batch.Clear();
                while (batch.Count < BatchMax && _pending.Reader.TryRead(out JobResult result))
                {
                    batch.Add(result);
                }

                await SendAsync(batch).ConfigureAwait(false);
                stalls.Clear(this);
            }
        }
        catch (Exception error)
        {
            stalls.Clear(this);
            _pending.Writer.TryComplete();
            _stopped.SetResult(error is OperationCanceledException && session.Ended.IsCancellationRequested
                ? new WiberApiException(
                    WiberErrorCodes.UnknownMember,
                    null,
                    "the result was not confirmed, so the job may run again: the worker's session expired, or it has left the "
                    + "queue; acknowledge each job before the consumer or its pipeline ends")
                : error);
            throw;
        }
    }

    /// <summary>Sorts jobs, and returns their ranges, or null for none.</summary>
    public static List<JobRange>? ToRanges(LeasedJob[] jobs)
    {
        Array.Sort(jobs, (left, right) => PositionOf(left).CompareTo(PositionOf(right)));
        var ranges = new List<JobRange>();
        for (int start = 0, end = 1; start < jobs.Length; start = end++)
        {
            (int topicNumber, int partition, long offset) = PositionOf(jobs[start]);
            while (end < jobs.Length && PositionOf(jobs[end]) == (topicNumber, partition, offset + end - start))
            {
                end++;
            }

            ranges.Add(new JobRange
            {
                Topic = jobs[start].Message.Topic,
                TopicNumber = topicNumber,
                Partition = partition,
                Offset = offset,
                Count = end - start,
            });
        }

        return ranges.Count > 0 ? ranges : null;
    }

    private static List<JobRange>? ToRanges(List<JobResult> batch, ResultKind kind) =>
        ToRanges([.. batch.Where(each => each.Kind == kind).Select(each => each.Job!)]);

    private static (int TopicNumber, int Partition, long Offset) PositionOf(LeasedJob job) =>
        (job.TopicNumber, job.Message.Partition, job.Message.Offset);

    private static JobFailure ToFailure(JobResult result) => new()
    {
        Topic = result.Job!.Message.Topic,
        TopicNumber = result.Job.TopicNumber,
        Partition = result.Job.Message.Partition,
        Offset = result.Job.Message.Offset,
        Reason = result.Reason!,
    };

    private async Task<LeaseResponse?> ConfirmAsync(JobResult result, Task<Exception> giveUp, CancellationToken cancellationToken)
    {
        var confirmed = new TaskCompletionSource<LeaseResponse?>(TaskCreationOptions.RunContinuationsAsynchronously);
        _pending.Writer.TryWrite(result with { Confirmed = confirmed });
        await Task.WhenAny(confirmed.Task, giveUp, _stopped.Task).WaitAsync(cancellationToken).ConfigureAwait(false);
        return confirmed.Task.IsCompleted
            ? await confirmed.Task.ConfigureAwait(false)
            : throw await (_stopped.Task.IsCompleted ? _stopped.Task : giveUp).ConfigureAwait(false);
    }

    private async Task SendAsync(List<JobResult> batch)
    {
        LeaseRequest request = session.CreateRequest() with
        {
            Acknowledged = ToRanges(batch, ResultKind.Acknowledged),
            Released = ToRanges(batch, ResultKind.Released),
            Started = ToRanges(batch, ResultKind.Started),
        };
        if (request.Acknowledged is not null)
        {
            await CallBeforeCommitAsync().ConfigureAwait(false);
        }

        if ((request.Acknowledged ?? request.Released ?? request.Started) is not null
            && await SendUntilConfirmedAsync(request).ConfigureAwait(false) is { Refused: [var refused, ..] })
        {
            string? id = batch.Select(each => each.Job?.Message)
                .FirstOrDefault(job => (job?.Topic, job?.Partition, job?.Offset) == (refused.Topic, refused.Partition, refused.Offset))?.Id;
            throw new WiberApiException(
                "not_owner",
                null,
                $"the result of job {JobNames.Of(id, refused)} was rejected, "
                + "because this worker does not hold its lease; the job may be delivered again");
        }

        foreach (JobResult[] postponed in batch.Where(each => each.Kind == ResultKind.Postponed).Chunk(FailuresMax))
        {
            JobRange[] ranges = Array.ConvertAll(postponed, job => job.Job!.ToRange() with { DelayMs = job.DelayMs });
            await SendUntilConfirmedAsync(session.CreateRequest() with { Released = ranges }).ConfigureAwait(false);
        }

        // Failures are sent separately, because their reasons are long and a permanent one has its own attempt limit.
        foreach (JobResult[] failures in batch.Where(each => each.Kind == ResultKind.Failed)
            .GroupBy(each => each.IsPermanent).SelectMany(each => each.Chunk(FailuresMax)))
        {
            try
            {
                request = session.CreateRequest() with { Failed = [.. failures.Select(ToFailure)] };
                request = failures[0].IsPermanent ? request with { Attempts = 1 } : request;
                LeaseResponse response = await SendUntilConfirmedAsync(request).ConfigureAwait(false);
                Array.ForEach(failures, each => each.Confirmed!.SetResult(response));
            }
            catch (WiberApiException error)
            {
                Array.ForEach(failures, each => each.Confirmed!.SetException(error));
            }
        }

        batch.ForEach(each => each.Confirmed?.TrySetResult(null));
    }

    /// <summary>Repeats the request unchanged, so that it cannot apply to a later lease of the same jobs.</summary>
    private async Task<LeaseResponse> SendUntilConfirmedAsync(LeaseRequest request)
    {
        while (true)
        {
            long sentAt = session.Time.GetTimestamp();
            try
            {
                return await session.SendAsync(request, TimeSpan.Zero, session.Ended).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (QueueSession.IsRetriable(error))
            {
                stalls.NoteFailure(this, sentAt, "report the results of jobs", error.Message);
                TaskCompletionSource<Exception> stalled = _stalled;
                _stalled = new(TaskCreationOptions.RunContinuationsAsynchronously);
                stalled.SetResult(error);
                await Task.Delay(RequestLimits.RetryPause, session.Time, session.Ended).ConfigureAwait(false);
            }
        }
    }

    private readonly record struct JobResult(ResultKind Kind, LeasedJob? Job, string? Reason = null)
    {
        public long DelayMs { get; init; }

        public bool IsPermanent { get; init; }

        /// <summary>Completed when the result is confirmed; for a failure, with the response.</summary>
        public TaskCompletionSource<LeaseResponse?>? Confirmed { get; init; }
    }
}
