using Wiber.Client.Transport.Policy;

namespace Wiber.Client.Consuming.Queues;

/// <summary>
/// Leases jobs for one membership of a queue. Its leases end with it; a worker that rejoins starts a new session.
/// </summary>
internal sealed class QueueSession
{
    /// <summary>
    /// The share of the session timeout, from the sending of a confirmed request, in which jobs may start. The node counts from
    /// the request's arrival; the rest allows for clock drift.
    /// </summary>
    private const double ConfirmedShare = 0.9;

    /// <summary>Prevents a tight loop if the node ends long polls early.</summary>
    private static readonly TimeSpan EmptyPause = TimeSpan.FromMilliseconds(10);

    private readonly object _gate = new();
    private readonly WiberClient _client;
    private readonly MemberRequests _requests;
    private readonly StallWatch _stalls;
    private readonly JobBuffer _buffer;
    private readonly LeaseReceiver _receiver;
    private readonly LeaseRequest _template;
    private readonly LeaseRequest _policyTemplate;
    private readonly TimeSpan _timeout;
    private readonly Func<FailedJob, CancellationToken, Task> _reportCrashed;
    private readonly List<Task> _failures = [];
    private long _lastLease;

    // Whether the current or next request is likely to download jobs. It does not wait, so its duration measures the link.
    private volatile bool _expectsJobs = true;

    /// <summary>Starts leasing and reporting.</summary>
    /// <param name="client">The client.</param>
    /// <param name="requests">The member's requests.</param>
    /// <param name="options">The consumer's options.</param>
    /// <param name="joined">The response to the join.</param>
    /// <param name="buffer">Receives the jobs, and any error that stops the consumer.</param>
    /// <param name="stalls">Receives the failures of requests.</param>
    /// <param name="reportCrashed">Receives the jobs that the node dead-lettered because they crashed their workers.</param>
    /// <param name="ended">Canceled when the membership has ended.</param>
    public QueueSession(
        WiberClient client,
        MemberRequests requests,
        GroupConsumerOptions options,
        GroupAssignment joined,
        JobBuffer buffer,
        StallWatch stalls,
        Func<FailedJob, CancellationToken, Task> reportCrashed,
        CancellationToken ended)
    {
        RetryOptions retry = options.Retry ?? new RetryOptions { Attempts = null };
        (_requests, _buffer, _reportCrashed, _timeout, Ended) = (requests, buffer, reportCrashed, options.SessionTimeout, ended);
        (_client, _stalls, _receiver) = (client, stalls, new LeaseReceiver(client, this, buffer));
        _template = new LeaseRequest
        {
            JoinedAt = joined.JoinedAt,
            After = 0,
            Attempts = retry.Attempts,
            PauseMs = (int)retry.FirstPause.TotalMilliseconds,
            PauseMsMax = (int)retry.LongestPause.TotalMilliseconds,
            DeadTopic = retry.DeadLetterTopic,
        };

        // The node fills in the omitted values from the current policy.
        _policyTemplate = _template with
        {
            Attempts = options.Retry?.OwnAttempts,
            PauseMs = (int?)retry.OwnFirstPause?.TotalMilliseconds,
            PauseMsMax = (int?)retry.OwnLongestPause?.TotalMilliseconds,
        };
        Policy = joined.Policy;
        Timer = new SessionTimer(_timeout * ConfirmedShare, Time);
        Results = new JobReporter(this, stalls, options.BeforeCommit);
        Records = new JobRecorder(this, stalls, buffer, options);
        Progress = new ProgressReporter(this);
        Followed = new FollowedJobs(this);
        Completion = RunAsync();
    }

    public CancellationToken Ended { get; }

    public string Queue => _requests.Group;

    public TimeProvider Time => _client.Time;

    /// <summary>The policy of a queue as of the last heartbeat, or null.</summary>
    public QueuePolicy? Policy { get; set; }

    public SessionTimer Timer { get; }

    public JobReporter Results { get; }

    public JobRecorder Records { get; }

    public ProgressReporter Progress { get; }

    public FollowedJobs Followed { get; }

    public JobCancellations Cancellations { get; } = new();

    /// <summary>Half the time from the end of the session's confirmation to its earliest expiry.</summary>
    public TimeSpan Margin => _timeout * ((1 - ConfirmedShare) / 2);

    /// <summary>Completes when the session has ended and has no request in flight.</summary>
    public Task Completion { get; }

    public TimeSpan PollWait => _timeout / 4 < RequestLimits.WaitMax ? _timeout / 4 : RequestLimits.WaitMax;

    /// <summary>Creates a request that covers all leases received so far.</summary>
    public LeaseRequest CreateRequest() => (Policy is null ? _template : _policyTemplate) with { After = Volatile.Read(ref _lastLease) };

    /// <summary>
    /// Whether a request should be repeated. Only <see cref="MembershipKeeper"/> decides that the session has ended.
    /// </summary>
    public static bool IsRetriable(WiberApiException error) => error.IsTransient || GroupErrors.IsOfEndedSession(error);

    /// <summary>Sends a request once, and adds the jobs of a new lease to the buffer.</summary>
    public async Task<LeaseResponse> SendAsync(LeaseRequest request, TimeSpan wait, CancellationToken cancellationToken)
    {
        long sentAt = Time.GetTimestamp();
        LeaseResponse lease = await Timer.ConfirmAsync(
            () => _requests.LeaseAsync(request, wait, _receiver.AcceptsPartial(request), cancellationToken)).ConfigureAwait(false);
        TimeSpan duration = Time.GetElapsedTime(sentAt);
        if (request.Max == 0)
        {
            _buffer.RecordRoundTrip(duration);
        }

        lock (_gate)
        {
            // Concurrent requests can return the same lease.
            if (lease.Lease > _lastLease)
            {
                Volatile.Write(ref _lastLease, lease.Lease);
                _buffer.IsLimited = lease.Limited;
                _receiver.Receive(lease, duration, wait);
            }
        }

        foreach (FailedJob failed in lease.Failed)
        {
            if (failed is not { Dead: null, DeadLetterError: null } && request.Failed?.Any(each => IsSameJob(each, failed)) != true)
            {
                await _reportCrashed(failed, Ended).ConfigureAwait(false);
            }
        }

        return lease;
    }

    /// <summary>Sends the records of jobs once, with the acknowledgements of those that are done.</summary>
    public async Task<LeaseResponse> StoreOutputsAsync(JobOutput[] outputs, LeasedJob[] done)
    {
        LeaseRequest request = CreateRequest() with { Acknowledged = JobReporter.ToRanges(done) };
        long sentAt = Time.GetTimestamp();
        LeaseResponse response = await Timer.ConfirmAsync(
            () => _client.LeaseAsync(_requests.Group, _requests.Member, request with { Outputs = outputs }, cancellationToken: Ended)).ConfigureAwait(false);
        _buffer.RecordRoundTrip(Time.GetElapsedTime(sentAt));
        return response;
    }

    /// <summary>Makes a flush wait for a report that no caller awaits, such as a failure.</summary>
    public void IncludeInFlush(Task failure)
    {
        lock (_failures)
        {
            _failures.RemoveAll(each => each.IsCompleted);
            _failures.Add(failure);
        }
    }

    /// <summary>Waits until the cluster has confirmed all earlier records and results.</summary>
    /// <exception cref="WiberApiException">The session has ended, or they were rejected or not confirmed in time.</exception>
    public async Task FlushAsync(CancellationToken cancellationToken)
    {
        Task failures;
        lock (_failures)
        {
            failures = Task.WhenAll(_failures);
        }

        // A failure is retried through an outage, but a flush reports the outage.
        Task<Exception> stalled = Results.Stalled;
        await Task.WhenAny(failures, stalled).WaitAsync(cancellationToken).ConfigureAwait(false);
        if (!failures.IsCompleted)
        {
            throw await stalled.ConfigureAwait(false);
        }

        WiberApiException? error = await Records.FlushAsync(cancellationToken).ConfigureAwait(false);
        await Results.FlushAsync(cancellationToken).ConfigureAwait(false);
        if (error is not null)
        {
            throw error;
        }
    }

    /// <summary>Determines whether the queue has no job for a free slot, after applying all results.</summary>
    public async Task<bool> IsDrainedAsync(CancellationToken cancellationToken)
    {
        // The node would respond to a second request with the same lease, which would then be downloaded twice.
        for (long lease = Volatile.Read(ref _lastLease); _expectsJobs;)
        {
            if (!_buffer.IsStarved || lease != Volatile.Read(ref _lastLease) || Completion.IsCompleted)
            {
                return false;
            }

            await Task.Delay(EmptyPause, Time, cancellationToken).ConfigureAwait(false);
        }

        try
        {
            await Records.DrainAsync(cancellationToken).ConfigureAwait(false);
            await Results.FlushAsync(cancellationToken).ConfigureAwait(false);
            GroupDescription queue = await _client.GetGroupAsync(_requests.Group, cancellationToken).ConfigureAwait(false);
            LeaseRequest request = CreateRequest() with { Max = 1 };
            if (!_buffer.IsStarved || _expectsJobs || queue.Jobs?.RateLimitedUntil is not null)
            {
                return false;
            }

            // While the node reads jobs for another request, a request that does not wait can return none.
            TimeSpan wait = queue is { Paused: false, Jobs.Ready: > 0 } ? PollWait : TimeSpan.Zero;
            await SendAsync(request, wait, cancellationToken).ConfigureAwait(false);
            lock (_gate)
            {
                return _lastLease == request.After && _buffer.IsStarved;
            }
        }
        catch (WiberApiException error) when (IsRetriable(error))
        {
            return false;
        }
    }

    private static bool IsSameJob(JobFailure reported, FailedJob failed) =>
        (reported.Topic, reported.Partition, reported.Offset) == (failed.Topic, failed.Partition, failed.Offset);

    private async Task RunAsync()
    {
        await Task.WhenAll(RunAsync(LeaseOnDemandAsync), RunAsync(Results.RunAsync), RunAsync(Records.RunAsync)).ConfigureAwait(false);
        await _receiver.Received.ConfigureAwait(false);
    }

    private async Task RunAsync(Func<Task> loop)
    {
        try
        {
            await Task.Run(loop, CancellationToken.None).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (Ended.IsCancellationRequested)
        {
            // The node releases the jobs of a session that has ended.
            _stalls.Clear(this);
        }
        catch (Exception error)
        {
            _buffer.Complete(error);
        }
    }

    private async Task LeaseOnDemandAsync()
    {
        bool hadJobs = false;
        while (true)
        {
            ValueTask<int> wanted = _buffer.WaitForDemandAsync(Ended);
            if (!wanted.IsCompleted)
            {
                // A worker that needs no job is not stalled by its last failed request for one.
                _stalls.Clear(this);
            }

            int demand = await wanted.ConfigureAwait(false);
            LeaseRequest request = CreateRequest() with { Max = _receiver.FindMax(demand) };
            TimeSpan wait = _expectsJobs ? TimeSpan.Zero : Timing.LimitWait(PollWait, hadJobs);
            long sentAt = Time.GetTimestamp();
            try
            {
                LeaseResponse lease = await SendAsync(request, wait, Ended).ConfigureAwait(false);
                _stalls.Clear(this);
                hadJobs = lease.Messages.Count > 0 || (hadJobs && wait == TimeSpan.Zero);
                _expectsJobs = lease.Messages.Count > 0 && _receiver.IsSlow;
                if (!hadJobs && wait == PollWait)
                {
                    _buffer.ResetPrefetch();
                    await Task.Delay(EmptyPause, Time, Ended).ConfigureAwait(false);
                }
            }
            catch (WiberApiException error) when (IsRetriable(error))
            {
                _expectsJobs = false;
                _receiver.NoteFailure();
                _stalls.NoteFailure(this, sentAt, "lease jobs", error.Message);
                await Task.Delay(RequestLimits.RetryPause, Time, Ended).ConfigureAwait(false);
            }
        }
    }
}
