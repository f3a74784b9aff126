using System.Runtime.CompilerServices;
using Wiber.Protocol.Text;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// The queue mode of <see cref="GroupConsumer"/>: delivers leased jobs, and turns the outcome of each into an acknowledgement, a
/// failure or a release. The node keeps key order, enforces backoff and counts attempts.
/// </summary>
internal sealed class QueueWorker(
    WiberClient client, MemberRequests requests, GroupConsumerOptions options, StallWatch stalls, Action<MessageFailure> report)
{
    private const string SessionLost = "the worker's session expired, so the job was returned to the queue";
    private const string Cancelled = "the job was cancelled";
    private const string Unconfirmed = "the cluster was unreachable for the session timeout, so the job was canceled to keep key order";

    private readonly JobBuffer _buffer = new(options.Parallel, client.Time);
    private readonly ManualAcknowledgements? _manual = options.CommitInterval is null ? new() : null;
    private volatile QueueSession? _session;
    private CancellationTokenSource? _sessionEnd;

    // The job that ReceiveAsync delivered last, until it has a result.
    private RunningJob? _current;

    /// <summary>The timer of the latest session, which heartbeats confirm.</summary>
    public SessionTimer Timer => _session!.Timer;

    /// <summary>Starts a session or updates the open one. Do not call it concurrently with <see cref="EndSession"/>.</summary>
    public void Update(GroupAssignment assignment)
    {
        if (_sessionEnd is null)
        {
            // Not disposed: running jobs may still link to its token, and it has no timer.
            _sessionEnd = new CancellationTokenSource();
            _session = new QueueSession(client, requests, options, assignment, _buffer, stalls, ReportCrashedAsync, _sessionEnd.Token);
        }

        _session!.Policy = assignment.Policy;
        _session.Cancellations.Update(assignment.Cancelled);
        _session.Followed.Update(assignment.Followed);
    }

    /// <summary>Discards the unsent results and cancels the running jobs, which other workers now receive.</summary>
    /// <param name="error">The error that stops the consumer, or null if it will rejoin.</param>
    public void EndSession(Exception? error = null)
    {
        if (error is not null)
        {
            _buffer.Complete(error);
        }

        _ = _sessionEnd?.CancelAsync();
        _sessionEnd = null;
    }

    public async IAsyncEnumerable<Message> ReceiveAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (Interlocked.Exchange(ref _current, null) is { } unfinished)
        {
            unfinished.End();
            unfinished.Job.Session.Results.Release(unfinished.Job);
        }

        while (await StartNextAsync(cancellationToken).ConfigureAwait(false) is { } next)
        {
            _current = next;
            yield return next.Job.Message;
            MarkDone();
        }
    }

    public void MarkDone()
    {
        if (Interlocked.Exchange(ref _current, null) is { } done)
        {
            Finish(done);
        }
    }

    public Task<MessageFailure> FailAsync(AttemptError error, CancellationToken cancellationToken) => FailAsync(
        Interlocked.Exchange(ref _current, null) ?? throw MessageHandout.NoCurrentMessage(), error, cancellationToken);

    public async Task HandleAsync(HandlerInvoker handler, CancellationToken ending, CancellationToken abort)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ending, abort);
        Task[] slots =
        [
            .. Enumerable.Range(0, options.Parallel).Select(
                _ => Task.Run(() => RunJobsAsync(handler, stop.Token, abort), CancellationToken.None)),
        ];
        await Task.WhenAny(slots).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        Task stopped = Task.WhenAll(slots);
        await stopped.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A job whose record is not stored yet is still in flight, so it has the rest of the shutdown grace.
        if (!stopped.IsFaulted)
        {
            await _session!.Records.DrainAsync(abort).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await stopped.ConfigureAwait(false);
    }

    public Task CommitAsync(CancellationToken cancellationToken)
    {
        foreach (RunningJob done in _manual?.TakeProcessed() ?? [])
        {
            Acknowledge(done);
        }

        return _session!.FlushAsync(cancellationToken);
    }

    public Task CommitAsync(Message message, CancellationToken cancellationToken)
    {
        if (_manual is null)
        {
            throw new InvalidOperationException(
                "manual acknowledgement of a job requires CommitInterval = null in the consumer's options");
        }

        RunningJob running = _manual.Find(message);
        if (_manual.TrySettle(running))
        {
            running.Duration = client.Time.GetElapsedTime(running.StartedAt);
            Acknowledge(running);
        }

        return running.Job.Session.FlushAsync(cancellationToken);
    }

    public Task<bool> IsDrainedAsync(CancellationToken cancellationToken) => _session!.IsDrainedAsync(cancellationToken);

    /// <summary>Sends the remaining results. Leaving the group then releases all other jobs.</summary>
    public async Task CloseAsync(CancellationToken cancellationToken)
    {
        _buffer.Complete();
        try
        {
            await _session!.FlushAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            EndSession();
            await _session!.Completion.ConfigureAwait(false);
        }
    }

    private async Task RunJobsAsync(HandlerInvoker handler, CancellationToken stopping, CancellationToken abort)
    {
        while (await StartNextAsync(stopping).ConfigureAwait(false) is { } running)
        {
            LeasedJob job = running.Job;

            // Once the session may have expired, another worker may run this job again, and then the next one with its key.
            CancellationToken unconfirmed = job.Message is { Key: null, KeyBytes: null } ? default : job.Session.Timer.Elapsed;
            using var cancel = CancellationTokenSource.CreateLinkedTokenSource(abort, job.Session.Ended, unconfirmed);
            job.Session.Cancellations.Add(cancel, job);
            running.Stopping = cancel.Token;
            AttemptError? error;
            try
            {
                error = await handler.InvokeAsync(job.Message, cancel.Token).ConfigureAwait(false);
            }
            catch (Exception stopped) when (abort.IsCancellationRequested || stopped is AttemptInterruptedException)
            {
                job.Session.Results.Release(job);
                throw;
            }
            catch (Exception canceled) when (!job.Session.Ended.IsCancellationRequested)
            {
                MessageFailure failure = job.Session.Cancellations.Contains(job) || !unconfirmed.IsCancellationRequested
                    ? new(job.Message, Cancelled, job.Attempt)
                    : new(job.Message, Unconfirmed, job.Attempt) { Pause = TimeSpan.Zero, Exception = canceled };
                await RecordFailureAsync(running, abort).ConfigureAwait(false);
                job.Session.Results.Release(job);
                report(failure);
                continue;
            }
            catch (Exception canceled)
            {
                error = new AttemptError(SessionLost, canceled);
            }
            finally
            {
                job.Session.Cancellations.Remove(cancel);
                running.End();
            }

            error ??= running.PermanentError is { } reason ? new AttemptError(reason) : null;
            if (error is null)
            {
                Finish(running);
            }
            else
            {
                await FailAsync(running, error, abort).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask<RunningJob?> StartNextAsync(CancellationToken cancellationToken)
    {
        await _session!.Records.WaitForCapacityAsync(cancellationToken).ConfigureAwait(false);
        while (await _buffer.TakeAsync(cancellationToken).ConfigureAwait(false) is { } job)
        {
            if (job.Session.Cancellations.Contains(job))
            {
                job.Session.Results.Release(job);
            }
            else if (!job.IsSuspect || await TryStartSuspectAsync(job, cancellationToken).ConfigureAwait(false))
            {
                var running = new RunningJob(job, options.KeepOutput ?? job.Session.Policy?.KeepOutput ?? false);
                (job.Message.Origin, job.Message.Attempt) = (running, job.Attempt);
                _manual?.Track(running);
                return running;
            }
        }

        return null;
    }

    private static async Task<bool> TryStartSuspectAsync(LeasedJob job, CancellationToken cancellationToken)
    {
        bool mayStart = false;
        try
        {
            await job.Session.Results.StartAsync(job, cancellationToken).ConfigureAwait(false);
            mayStart = job.IsHeld;
        }
        catch (WiberApiException error) when (GroupErrors.IsOfEndedSession(error))
        {
            // Another worker receives the job.
        }
        finally
        {
            if (!mayStart)
            {
                job.Session.Results.Release(job);
            }
        }

        return mayStart;
    }

    private void Finish(RunningJob running)
    {
        running.Duration = client.Time.GetElapsedTime(running.StartedAt);
        if (_manual is null)
        {
            Acknowledge(running);
        }
        else
        {
            _manual.MarkProcessed(running);
        }
    }

    private void Acknowledge(RunningJob running)
    {
        _buffer.RecordDuration(running.Duration);
        running.IsSettled = true;
        running.End();
        if (running.PermanentError is { } reason)
        {
            running.Job.Session.IncludeInFlush(FailReceivedAsync(running, reason));
        }
        else if (running.Postponement is { } delay)
        {
            running.Job.Session.Results.Postpone(running.Job, delay);
        }
        else if (running.KeepsOutput)
        {
            _ = running.Job.Session.Records.AcknowledgeAsync(running.Job, running.ToRecord(hasFailed: false));
        }
        else
        {
            running.Job.Session.Results.Acknowledge(running.Job);
        }
    }

    /// <summary>A receive loop does not await its results, so an error stops the consumer, as that of an acknowledgement does.</summary>
    private async Task FailReceivedAsync(RunningJob running, string reason)
    {
        try
        {
            await FailAsync(running, new AttemptError(reason), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            _buffer.Complete(error);
        }
    }

    /// <summary>A rejected record must not hide the failure, whose error has the end of the output anyway.</summary>
    private async Task RecordFailureAsync(RunningJob running, CancellationToken cancellationToken)
    {
        if (running.KeepsOutput)
        {
            Task storing =
                running.Job.Session.Records.TryStoreAsync(running.ToRecord(hasFailed: true), done: null, cancellationToken);
            await storing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<MessageFailure> FailAsync(RunningJob running, AttemptError error, CancellationToken cancellationToken)
    {
        LeasedJob job = running.Job;
        _manual?.Forget(running);
        running.End();
        error = error with { Reason = PlainText.Of(running.PermanentError ?? error.Reason) };
        string lastError = JobError.Compose(error.Reason, error.Location, running.Tail);
        running.Trace = error.Trace;
        await RecordFailureAsync(running, cancellationToken).ConfigureAwait(false);
        FailedJob? outcome = null;
        try
        {
            outcome = await job.Session.Results.FailAsync(job, lastError, isPermanent: running.PermanentError is not null, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (WiberApiException ended) when (GroupErrors.IsOfEndedSession(ended))
        {
            // The job has returned to the queue without a backoff.
        }

        // This includes the request, because the slot was occupied until now.
        _buffer.RecordDuration(client.Time.GetElapsedTime(running.StartedAt));
        var failure = new MessageFailure(job.Message, error.Describe(outcome?.DeadLetterError), outcome?.Attempt ?? job.Attempt)
        {
            Pause = outcome is null ? TimeSpan.Zero : outcome.PauseMs is { } pauseMs ? TimeSpan.FromMilliseconds(pauseMs) : null,
            DeadLetter = outcome?.Dead,
            Exception = error.Exception,
        };
        report(failure);
        return failure;
    }

    private async Task ReportCrashedAsync(FailedJob job, CancellationToken cancellationToken)
    {
        Message? message = null;
        try
        {
            FetchAnswer page = await client.FetchPageAsync(
                job.Topic, new(FetchStart.At(job.Offset), Limit: 1) { EndsAtStableOffset = true }, job.Partition,
                cancellationToken: cancellationToken).ConfigureAwait(false);
            message = page.Messages.FirstOrDefault(each => each.Offset == job.Offset);
        }
        catch (WiberApiException)
        {
            // The failure is reported with the job's position only.
        }

        message ??= new Message { Topic = job.Topic, Partition = job.Partition, Offset = job.Offset, IsPayloadNull = true };
        string reason = job.LastError is { } last ? $"the job has no attempts left; its last error was: {last}"
            : job.Dead is null ? "the job has no attempts left"
            : AttemptCounter.Abandoned;
        reason = new AttemptError(reason).Describe(job.DeadLetterError);
        TimeSpan? pause = job.Dead is null ? TimeSpan.FromMilliseconds(job.PauseMs ?? 0) : null;
        report(new MessageFailure(message, reason, job.Attempt) { DeadLetter = job.Dead, Pause = pause });
    }
}
