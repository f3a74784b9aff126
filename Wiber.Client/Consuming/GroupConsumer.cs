using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Wiber.Client.Consuming.Queues;
using Wiber.Client.Telemetry;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming;

/// <summary>
/// Represents a member of a consumer group. It joins the group, sends heartbeats, fetches from its assigned partitions,
/// releases revoked partitions and commits its offsets. It rejoins if its session expires, and continues through node failures.
/// With <see cref="GroupConsumerOptions.Queue"/>, it leases and acknowledges single messages instead of owning partitions.
/// <code>
/// await using var consumer = await GroupConsumer.JoinAsync(client, "billing", new() { Topics = ["orders"] });
/// await foreach (Message message in consumer.ReceiveAsync(cancellationToken)) ...
/// </code>
/// </summary>
public sealed class GroupConsumer : IWiberConsumer
{
    private const int WaitingMax = 1_000;

    private readonly CancellationTokenSource _stop = new();
    private readonly Channel<FetchedMessage> _fetched = Channel.CreateBounded<FetchedMessage>(WaitingMax);
    private readonly OwnedPartitions _partitions;
    private readonly OffsetCommitter _committer;
    private readonly MessageHandout _handout;
    private readonly AttemptCounter _attempts;
    private readonly ParallelHandler? _parallel;
    private readonly QueueWorker? _queue;
    private readonly MembershipKeeper _keeper;
    private readonly IdleMemberWatch _idle;
    private readonly TimeProvider _time;
    private readonly string _timeLimitRemedy;
    private readonly TimeSpan? _timeLimit;
    private readonly TimeSpan? _shutdownGrace;
    private readonly bool _handlerStartsSpan;
    private Task _keeping = Task.CompletedTask;
    private int _isClosed;

    private GroupConsumer(WiberClient client, GroupConsumerOptions options, MemberRequests requests, GroupAssignment joined)
    {
        Group = requests.Group;
        Member = requests.Member;
        Warning = joined.Paused ? PauseWatch.Describe(client, Group, options.Queue) : null;
        _time = client.Time;
        _timeLimitRemedy = client.Reword(Remedies.ChangeTimeLimit);
        _timeLimit = options.TimeLimit;
        _shutdownGrace = options.ShutdownGrace;
        _handlerStartsSpan = options.HandlerStartsSpan;
        bool isParallel = options.Parallel > 1;
        _partitions = new OwnedPartitions(isParallel);
        _committer = new OffsetCommitter(requests, options, _partitions);
        var stalls = new StallWatch(options, _time, _stop.Token);
        var fetcher = new PartitionFetcher(client, Group, options.Start, _partitions, _fetched.Writer, stalls);
        _attempts = new AttemptCounter(requests, options, _partitions, _committer, fetcher, _stop.Token);
        _handout = new MessageHandout(_fetched.Reader, _partitions, _committer, _attempts, Group, options.Delivery);
        _parallel = isParallel ? new ParallelHandler(_fetched.Reader, _partitions, _attempts, Group, options.Parallel, _time) : null;
        _queue = options.Queue ? new QueueWorker(client, requests, options, stalls, _attempts.Report) : null;
        _keeper = new MembershipKeeper(
            requests, joined, options.SessionTimeout, _partitions, fetcher, _committer, _attempts, _queue, stalls);
        _idle = new IdleMemberWatch(client, requests, options, _partitions);
    }

    /// <summary>Gets the name of the consumer group.</summary>
    public string Group { get; }

    /// <summary>Gets the name of this member.</summary>
    public string Member { get; }

    /// <summary>A notice if the group was paused at the join, or null.</summary>
    internal string? Warning { get; }

    /// <summary>Gets the partitions currently assigned to this consumer. A queue worker has none.</summary>
    public IReadOnlyList<PartitionRef> Partitions =>
    [
        .. _partitions.ToArray().Select(each => each.Partition)
            .OrderBy(each => each.Topic, StringComparer.Ordinal).ThenBy(each => each.Partition),
    ];

    /// <summary>
    /// Determines whether every message before an offset has been delivered or deleted; with
    /// <see cref="GroupConsumerOptions.Parallel"/>, whether it has been processed. Returns false if that is not known yet, or
    /// if the partition is not assigned to this consumer.
    /// </summary>
    public bool HasReached(PartitionRef partition, long offset)
    {
        OwnedPartition? owned = _partitions.ToArray().FirstOrDefault(each => each.Partition == partition);
        lock (_partitions.Gate)
        {
            // In this order: what was fetched waits before it is noted.
            return owned?.Fetched >= offset && _fetched.Reader.Count == 0 && owned.Window?.IsEmpty != false;
        }
    }

    /// <summary>
    /// Determines whether a queue worker is waiting for a job and the queue has none for it right now. Jobs that other workers
    /// are running, that wait for their key or for a retry, or that belong to a paused queue do not count.
    /// </summary>
    /// <exception cref="InvalidOperationException">The consumer is not a queue worker.</exception>
    public Task<bool> IsQueueDrainedAsync(CancellationToken cancellationToken = default) =>
        _queue?.IsDrainedAsync(cancellationToken)
        ?? throw new InvalidOperationException(
            "IsQueueDrainedAsync requires a consumer in queue mode, but this consumer is not a queue worker; "
            + "use HasReached instead");

    /// <summary>Joins a consumer group and starts fetching.</summary>
    /// <exception cref="WiberApiException">
    /// The request was rejected, or it was not confirmed in time and <see cref="WiberClientOptions.WaitsForCluster"/> is false.
    /// </exception>
    public static async Task<GroupConsumer> JoinAsync(
        WiberClient client, string group, GroupConsumerOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        options.Require();
        client.RequireSupported(options.Retry);
        var requests = new MemberRequests(client, group, options);
        GroupAssignment joined = await client.WaitForClusterAsync(
            () => requests.JoinAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        var consumer = new GroupConsumer(client, options, requests, joined);
        consumer._keeper.Take(joined, consumer._stop.Token);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            await consumer._idle.CheckAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await consumer.CloseAsync(RequestLimits.WaitMax).ConfigureAwait(false);
            throw;
        }

        consumer._keeping = Task.WhenAll(consumer.RunAsync(consumer._keeper.KeepAsync), consumer.RunAsync(consumer._idle.WatchAsync));
        return consumer;
    }

    /// <summary>Joins a queue as a worker, which follows the queue's policy.</summary>
    /// <param name="client">The client.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="configure">Changes the worker's options, as in <c>options => options with { Parallel = 4 }</c>.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="WiberApiException">The queue does not exist; or see <see cref="JoinAsync"/>.</exception>
    public static async Task<GroupConsumer> JoinQueueAsync(
        WiberClient client,
        string queue,
        Func<GroupConsumerOptions, GroupConsumerOptions>? configure = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        QueueDescription found = await client
            .WaitForClusterAsync(() => client.GetQueueAsync(queue, cancellationToken), cancellationToken).ConfigureAwait(false);
        var options = new GroupConsumerOptions { Topics = [found.Topic, .. found.OtherTopics ?? []], Queue = true };
        return await JoinAsync(client, queue, configure?.Invoke(options) ?? options, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Delivers messages, in offset order within each partition, until canceled. Only one caller may enumerate at a time. A
    /// message counts as processed when the next one is requested. If the caller stops or throws before that and has not called
    /// <see cref="MarkDone"/>, the message is not committed and is redelivered: to this consumer first, or in a queue to any
    /// worker.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// Another consumer joined under this member name (<c>member_replaced</c>), or the group cannot be consumed (any other
    /// code). An exception from <see cref="GroupConsumerOptions.BeforeCommit"/> is also rethrown here, and stops the consumer.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The consumer is configured for parallel processing; use <see cref="HandleAsync"/>.
    /// </exception>
    public IAsyncEnumerable<Message> ReceiveAsync(CancellationToken cancellationToken = default) =>
        DeliverAsync(isForHandler: false, cancellationToken);

    /// <inheritdoc cref="OffsetCommitter.FindOwner"/>
    internal OwnedPartition? FindOwner(Message message) => _committer.FindOwner(message);

    private async IAsyncEnumerable<Message> DeliverAsync(bool isForHandler, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (_parallel is not null)
        {
            throw new InvalidOperationException(
                "ReceiveAsync delivers one message at a time and requires Parallel = 1; use HandleAsync to process messages in "
                    + "parallel");
        }

        if (_queue is not null)
        {
            await foreach (Message job in _queue.ReceiveAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return ClientTelemetry.Receive(job, Group);
            }

            yield break;
        }

        while (await _handout.FindNextAsync(cancellationToken).ConfigureAwait(false) is { } next)
        {
            try
            {
                yield return isForHandler ? next.Message : ClientTelemetry.Receive(next.Message, Group);
                _handout.MarkDoneUnlessFailed();
            }
            finally
            {
                _handout.TakeBack(next);
            }
        }
    }

    /// <summary>
    /// Processes messages until canceled: one at a time, as <see cref="ReceiveAsync"/> delivers them, or concurrently with
    /// <see cref="GroupConsumerOptions.Parallel"/>. If <paramref name="handle"/> throws, the message fails with the exception
    /// as the reason; see <see cref="FailAsync"/> and <see cref="MessageFailedException"/>.
    /// </summary>
    /// <param name="handle">The message handler. A message is processed when the returned task completes.</param>
    /// <param name="cancellationToken">
    /// The token to stop processing. It cancels the token of <paramref name="handle"/> at once, or after
    /// <see cref="GroupConsumerOptions.ShutdownGrace"/>.
    /// </param>
    /// <exception cref="WiberApiException">See <see cref="ReceiveAsync"/>.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public Task HandleAsync(Func<Message, CancellationToken, Task> handle, CancellationToken cancellationToken = default) =>
        HandleUntilAsync(handle, cancellationToken, _shutdownGrace is null ? cancellationToken : CancellationToken.None);

    /// <summary>
    /// Processes messages like <see cref="HandleAsync"/>, with graceful shutdown: messages in flight can still complete, or
    /// fail and count as an attempt.
    /// </summary>
    /// <param name="handle">The message handler. A message is processed when the returned task completes.</param>
    /// <param name="ending">
    /// The token to stop starting new messages. The method ends when the messages in flight have finished.
    /// </param>
    /// <param name="cancellationToken">
    /// The token passed to <paramref name="handle"/> to abort the messages in flight, which are then redelivered.
    /// </param>
    /// <exception cref="WiberApiException">See <see cref="ReceiveAsync"/>.</exception>
    /// <exception cref="OperationCanceledException">Either token was canceled.</exception>
    public async Task HandleUntilAsync(
        Func<Message, CancellationToken, Task> handle, CancellationToken ending, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(handle);
        var handler = new HandlerInvoker(ClientTelemetry.Instrument(handle, Group, _handlerStartsSpan), _timeLimit, _time)
        {
            PolicyRemedy = _timeLimitRemedy,
        };
        using LinkedTimeout? abort = _shutdownGrace is null ? null : new LinkedTimeout(_time, cancellationToken);
        using CancellationTokenRegistration grace = ending.Register(() => abort?.Restart(_shutdownGrace!.Value));
        cancellationToken = abort?.Token ?? cancellationToken;
        if (_queue is not null)
        {
            await _queue.HandleAsync(handler, ending, cancellationToken).ConfigureAwait(false);
            return;
        }

        if (_parallel is not null)
        {
            await _parallel.HandleAsync(handler, ending, cancellationToken).ConfigureAwait(false);
            return;
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ending, cancellationToken);
        await foreach (Message message in DeliverAsync(isForHandler: true, stop.Token).ConfigureAwait(false))
        {
            if (await handler.InvokeAsync(message, cancellationToken).ConfigureAwait(false) is { } error)
            {
                await _handout.FailAsync(error, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Marks the most recently delivered message as failed. Its partition pauses (in a queue, only its key), and the
    /// message is redelivered after a backoff. After the last attempt that <see cref="GroupConsumerOptions.Retry"/> allows, the
    /// message is stored as a <see cref="DeadLetter"/> and the group moves past it.
    /// </summary>
    /// <param name="reason">The reason for the failure. Up to 4,000 bytes are stored.</param>
    /// <param name="cancellationToken">
    /// The token to cancel the operation. If canceled, the message is redelivered immediately.
    /// </param>
    /// <exception cref="InvalidOperationException">No message is being processed.</exception>
    /// <exception cref="WiberApiException">The cluster rejected the attempt count.</exception>
    public Task<MessageFailure> FailAsync(string reason, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(reason);
        var error = new AttemptError(reason);
        return _queue?.FailAsync(error, cancellationToken) ?? _handout.FailAsync(error, cancellationToken);
    }

    /// <summary>Marks the most recently delivered message as processed, without requesting the next one.</summary>
    public void MarkDone()
    {
        if (_queue is null)
        {
            _handout.MarkDone();
        }
        else
        {
            _queue.MarkDone();
        }
    }

    /// <summary>Commits the offsets of all messages processed so far, or in a queue acknowledges them.</summary>
    /// <exception cref="WiberApiException">
    /// The whole commit was rejected, or was not confirmed in time. It is safe to retry.
    /// </exception>
    public Task CommitAsync(CancellationToken cancellationToken = default) =>
        _queue?.CommitAsync(cancellationToken) ?? _committer.CommitAsync(cancellationToken);

    /// <summary>
    /// Finishes only this message, from any thread. Use it for manual commits, with <see cref="GroupConsumerOptions.CommitInterval"/>
    /// set to null. A group advances to the first unfinished message of the partition, and that message and all later ones are
    /// redelivered to the next consumer. In a queue, the message must be the delivered instance.
    /// </summary>
    /// <exception cref="WiberApiException">
    /// The partition was reassigned to another member (<c>not_owner</c>), or the commit was not confirmed in time, in which
    /// case it is safe to retry.
    /// </exception>
    public Task CommitAsync(Message message, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(message);
        return _queue?.CommitAsync(message, cancellationToken) ?? _committer.CommitAsync(message, cancellationToken);
    }

    /// <summary>
    /// Commits, unless commits are manual, and leaves the group. The partitions or unfinished jobs are reassigned immediately.
    /// If <see cref="GroupConsumerOptions.BeforeCommit"/> throws, the consumer still leaves and then rethrows the exception.
    /// </summary>
    public ValueTask DisposeAsync() => CloseAsync(Timeout.InfiniteTimeSpan);

    /// <summary>
    /// Closes the consumer like <see cref="DisposeAsync"/>, but limits the wait for the cluster's confirmation. After the
    /// timeout, uncommitted messages are redelivered, and the partitions are reassigned when the session expires.
    /// </summary>
    public async ValueTask CloseAsync(TimeSpan patience)
    {
        if (Interlocked.Exchange(ref _isClosed, 1) != 0)
        {
            return;
        }

        using var hurry = new CancellationTokenSource(patience, _time);
        await _stop.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(false);
        _fetched.Writer.TryComplete();
        OwnedPartition[] partitions = _partitions.Drop(_ => true);
        await Task.WhenAll(partitions.Select(each => each.Fetching)).ConfigureAwait(false);
        try
        {
            await (_queue?.CloseAsync(hurry.Token) ?? Task.CompletedTask).ConfigureAwait(false);
            await _committer.CommitLastAsync(partitions, hurry.Token).ConfigureAwait(false);
            await _attempts.TakeBackAsync(partitions, hurry.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is WiberApiException
            || (error is OperationCanceledException && hurry.IsCancellationRequested))
        {
            // What was not committed is delivered again.
        }
        finally
        {
            await _keeper.LeaveAsync(hurry.Token).ConfigureAwait(false);
            foreach (OwnedPartition partition in partitions)
            {
                partition.Stop.Dispose();
            }

            _committer.Dispose();
            _stop.Dispose();
        }
    }

    private async Task RunAsync(Func<CancellationToken, Task> loop)
    {
        try
        {
            await Task.Run(() => loop(_stop.Token), CancellationToken.None).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // The consumer ends.
        }
        catch (Exception error)
        {
            // Without heartbeats nothing is the consumer's for long: whoever receives must hear of it, whatever it is.
            _partitions.Drop(_ => true);
            _fetched.Writer.TryComplete(error);
            _queue?.EndSession(error);
        }
    }
}

/// <summary>Specifies how a consumer participates in a group.</summary>
public sealed record GroupConsumerOptions
{
    private const int ParallelMax = 256;

    /// <summary>The largest value of <see cref="TimeLimit"/>: seven days.</summary>
    public static readonly TimeSpan TimeLimitMax = TimeSpan.FromDays(7);

    /// <summary>Gets the topics to consume. They do not have to exist yet.</summary>
    public required IReadOnlyList<string> Topics { get; init; }

    /// <summary>
    /// Gets a value indicating whether the group is a queue, which must exist; see <see cref="GroupConsumer.JoinQueueAsync"/>.
    /// Its members lease and acknowledge single messages, so any number of them can share a partition.
    /// Messages with the same key run one at a time, in order, and others in any order. A leased
    /// message stays with its worker until it has a result or the session expires, which cancels the handler's token.
    /// </summary>
    public bool Queue { get; init; }

    /// <summary>
    /// Gets a value indicating whether a queue worker records each job's last attempt with its output, whatever the outcome. The record
    /// is stored with the job's acknowledgement. See <see cref="Message.WriteOutput"/> and <see cref="QueueJob.LastAttempt"/>.
    /// Null follows the queue's policy.
    /// </summary>
    public bool? KeepOutput { get; init; }

    /// <summary>
    /// Gets the member name, or null to generate one. A consumer that rejoins under a fixed name keeps its partitions.
    /// </summary>
    public string? Member { get; init; }

    /// <summary>Gets the display name of the consumer, or null to use the host name and process.</summary>
    public string? Client { get; init; }

    /// <summary>
    /// Gets how long the consumer can go without a heartbeat before its partitions or jobs are reassigned. Running jobs survive an
    /// outage of at least half this time.
    /// </summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets where to start in a partition without a committed offset: earliest or latest. The start position is included in the
    /// next commit, so a later owner of the partition resumes there. Partitions and topics created after the group are read
    /// from their first message. A queue has offsets from its declaration on.
    /// </summary>
    public FetchStart Start { get; init; } = FetchStart.Earliest;

    /// <summary>
    /// Gets the number of messages that <see cref="GroupConsumer.HandleAsync"/> processes concurrently, from 1 to 256. With 1,
    /// each partition is processed in order. With more, order is kept among messages with the same key, and messages without a
    /// key are unordered. A partition is committed up to its first unfinished message; up to 1,000 messages after that one can
    /// be redelivered.
    /// </summary>
    public int Parallel { get; init; } = 1;

    /// <summary>
    /// Gets how long the handler of <see cref="GroupConsumer.HandleAsync"/> may take for one attempt, or null for no limit. At the
    /// limit, the handler's token is canceled, and the attempt fails when the handler throws. The consumer waits for a handler that
    /// ignores its token, so that a message never runs twice at once. In a queue, null follows the policy, and
    /// <see cref="Timeout.InfiniteTimeSpan"/> removes its limit.
    /// </summary>
    public TimeSpan? TimeLimit { get; init; }

    /// <summary>
    /// Gets how long running handlers may continue after processing is stopped, up to seven days. Their token is then canceled, and
    /// their messages are redelivered. With null, <see cref="GroupConsumer.HandleAsync"/> cancels them at once, and
    /// <see cref="GroupConsumer.HandleUntilAsync"/> waits for its second token.
    /// </summary>
    public TimeSpan? ShutdownGrace { get; init; }

    /// <summary>
    /// Gets the delivery guarantee, which determines whether messages in flight are redelivered after a consumer fails.
    /// </summary>
    public Delivery Delivery { get; init; } = Delivery.AtLeastOnce;

    /// <summary>
    /// Gets the auto-commit interval, or null to commit only through
    /// <see cref="GroupConsumer.CommitAsync(CancellationToken)"/>. A message counts as processed when the next one is requested
    /// or <see cref="GroupConsumer.MarkDone"/> is called. With <see cref="Delivery.AtMostOnce"/>, auto-commit stores only the
    /// start positions of partitions. A queue acknowledges each processed message at once, unless this is null.
    /// </summary>
    public TimeSpan? CommitInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets a callback that makes the results of processing durable before each commit, for example by flushing a buffer. It
    /// runs on a different thread from message processing. If it throws, nothing is committed, the consumer stops, and
    /// receiving rethrows the exception.
    /// </summary>
    public Func<CancellationToken, Task>? BeforeCommit { get; init; }

    /// <summary>
    /// Gets the retry and dead-letter policy, or null to follow a queue's policy, and otherwise to retry indefinitely. See
    /// <see cref="GroupConsumer.HandleAsync"/> and <see cref="GroupConsumer.FailAsync"/>.
    /// </summary>
    public RetryOptions? Retry { get; init; }

    /// <summary>
    /// Gets a callback for logging failed messages. It runs before the next message of the same partition or key is delivered.
    /// </summary>
    public Action<MessageFailure>? OnFailure { get; init; }

    /// <summary>
    /// Gets a callback that is called once if the consumer is idle because other members own all partitions. It can run on any
    /// thread, even before <see cref="GroupConsumer.JoinAsync"/> returns. It is never called in a queue.
    /// </summary>
    public Action? OnNoPartitions { get; init; }

    /// <summary>
    /// Gets a callback that receives the reason when the consumer is stalled, and null when it has recovered. A consumer is
    /// stalled when its fetches, leases, heartbeats or commits have failed for half of <see cref="SessionTimeout"/>; it keeps
    /// retrying. One that has nothing to read, or whose response is still arriving, is not stalled. The callback can run on any
    /// thread, and must not block or throw.
    /// </summary>
    public Action<string?>? OnStall { get; init; }

    /// <summary>Whether the handler starts the span of each attempt, as Hosting does from its own source.</summary>
    internal bool HandlerStartsSpan { get; init; }

    /// <summary>Refuses what no consumer can do.</summary>
    /// <exception cref="ArgumentException">It cannot.</exception>
    internal void Require()
    {
        string? fault = Parallel is < 1 or > ParallelMax
            ? $"the number of messages processed in parallel must be between 1 and {ParallelMax}, but is {Parallel}"
            : Parallel > 1 && Delivery == Delivery.AtMostOnce
            ? $"at-most-once delivery processes one message at a time, not {Parallel}; use at-least-once delivery instead"
            : Queue && Delivery == Delivery.AtMostOnce
            ? "a queue delivers each message at least once; use a consumer group for at-most-once delivery"
            : Queue && Start != FetchStart.Earliest && Start != FetchStart.Latest
            ? "a queue can start only at the earliest or the latest message; reset it to move it to another position"
            : KeepOutput == true && !Queue
            ? "only a queue can keep output; in a consumer group, publish it to a topic"
            : KeepOutput == true && Topics.Select(JobOutput.FindTopicProblem).FirstOrDefault(each => each is not null) is { } problem
            ? problem
            : (TimeLimit < TimeSpan.FromMilliseconds(1) && TimeLimit != Timeout.InfiniteTimeSpan) || TimeLimit > TimeLimitMax
            ? $"the time limit must be between 1 ms and 7 days, but is {TimeLimit}"
            : ShutdownGrace < TimeSpan.Zero || ShutdownGrace > TimeLimitMax
            ? $"the shutdown grace must be between 0 and 7 days, but is {ShutdownGrace}"
            : Retry?.FindFault(this);
        if (fault is not null)
        {
            throw new ArgumentException(fault);
        }
    }
}

/// <summary>Specifies what happens to the messages in flight when a consumer fails.</summary>
public enum Delivery
{
    /// <summary>The messages are redelivered. A message is committed after it is processed.</summary>
    AtLeastOnce,

    /// <summary>The messages are not redelivered. A message is committed before it is delivered.</summary>
    AtMostOnce,
}
