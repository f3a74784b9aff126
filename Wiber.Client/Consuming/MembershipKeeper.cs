using System.Buffers;
using Wiber.Client.Consuming.Queues;
using Wiber.Protocol.Transport;

namespace Wiber.Client.Consuming;

/// <summary>
/// Keeps a consumer's place in its group: heartbeats, takes what it is given, gives back what is asked for, commits what is due,
/// and joins again if it was given up.
/// </summary>
internal sealed class MembershipKeeper(
    MemberRequests requests,
    GroupAssignment joined,
    TimeSpan sessionTimeout,
    OwnedPartitions partitions,
    PartitionFetcher fetcher,
    OffsetCommitter committer,
    AttemptCounter attempts,
    QueueWorker? queue,
    StallWatch stalls)
{
    private const int BeatsPerSession = 3;

    /// <summary>The share of the session timeout after which a heartbeat is overdue. Two intervals still fit into a session.</summary>
    private const double OverdueShare = 0.4;

    private volatile GroupAssignment _assignment = joined;
    private volatile bool _mustJoin;
    private long _lastBeat = requests.Time.GetTimestamp();

    /// <summary>Begins with partitions that are new, and ends with those that are gone.</summary>
    /// <param name="assignment">What a node says that the consumer has.</param>
    /// <param name="stopping">Stops the fetching.</param>
    public void Take(GroupAssignment assignment, CancellationToken stopping)
    {
        if (assignment.JoinedAt == _assignment.JoinedAt && assignment.Generation < _assignment.Generation)
        {
            // Of a node that is behind, which does not know whose the partitions are now.
            return;
        }

        _assignment = assignment;
        queue?.Update(assignment);
        foreach (OwnedPartition begun in partitions.Take(assignment, stopping))
        {
            begun.Fetching = Task.Run(() => fetcher.FetchAsync(begun), CancellationToken.None);
        }
    }

    /// <summary>Heartbeats and commits until it is stopped.</summary>
    /// <exception cref="WiberApiException">The consumer cannot go on, such as because another one has its name.</exception>
    /// <exception cref="OperationCanceledException">It was stopped.</exception>
    public async Task KeepAsync(CancellationToken stopping)
    {
        // A consumer that has failed must not keep its session, and with it its partitions and jobs.
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task keepAlive = KeepAliveAsync(ended.Token);
        try
        {
            await BeatAndCommitAsync(stopping).ConfigureAwait(false);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await keepAlive.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Leaves the group. Not while the place in it is kept.</summary>
    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        try
        {
            await requests.LeaveAsync(_assignment.JoinedAt, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException)
        {
            // The group notices by its silence.
        }
    }

    private async Task BeatAndCommitAsync(CancellationToken stopping)
    {
        long lastCommit = requests.Time.NowMs();
        while (true)
        {
            long start = requests.Time.GetTimestamp();
            try
            {
                if (_mustJoin)
                {
                    // The generation of a recreated cluster is not comparable with the previous one.
                    _assignment = await requests.RejoinAsync(stopping).ConfigureAwait(false);
                    Take(_assignment, stopping);
                    _mustJoin = false;
                }

                await BeatAsync(stopping).ConfigureAwait(false);
                if (committer.Interval is { } interval && requests.Time.NowMs() - lastCommit >= interval.TotalMilliseconds)
                {
                    lastCommit = requests.Time.NowMs();
                    await committer.CommitAsync(stopping).ConfigureAwait(false);
                }

                stalls.Clear(this);
            }
            catch (WiberApiException error) when (GroupErrors.IsGivenUp(error) || error.IsTransient)
            {
                if (GroupErrors.IsGivenUp(error))
                {
                    partitions.EndSession();
                    queue?.EndSession();
                    _mustJoin = true;
                }
                else
                {
                    stalls.NoteFailure(this, start, "send heartbeats or commits", error.Message);
                }

                await Task.Delay(RequestLimits.RetryPause, requests.Time, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Sends a heartbeat whenever the regular one is overdue, because it waits for a slow commit, or for a response that is queued
    /// after fetched data.
    /// </summary>
    private async Task KeepAliveAsync(CancellationToken stopping)
    {
        TimeSpan interval = sessionTimeout * OverdueShare;
        while (true)
        {
            TimeSpan left = interval - requests.Time.GetElapsedTime(Volatile.Read(ref _lastBeat));
            if (left > TimeSpan.Zero || _mustJoin || IsBlockedByCallback())
            {
                await Task.Delay(left > TimeSpan.Zero ? left + TimeSpan.FromMilliseconds(1) : interval, requests.Time, stopping)
                    .ConfigureAwait(false);
                continue;
            }

            // The node counts the request's arrival, so the next one must not wait for this response either.
            using var next = new LinkedTimeout(requests.Time, stopping);
            next.Restart(interval);
            try
            {
                await SendHeartbeatAsync(released: null, TimeSpan.Zero, next.Token).ConfigureAwait(false);
            }
            catch (Exception error) when (error is WiberApiException or OperationCanceledException)
            {
                // Only the regular heartbeat acts on assignments and errors.
            }
        }
    }

    /// <summary>A callback that hangs blocks every commit and revocation, so the session is left to expire.</summary>
    private bool IsBlockedByCallback()
    {
        if (committer.CallbackStart is not { } start || requests.Time.GetElapsedTime(start) < sessionTimeout)
        {
            return false;
        }

        stalls.NoteFailure(this, start, "commit", $"{nameof(GroupConsumerOptions.BeforeCommit)} has not returned");
        return true;
    }

    private async Task BeatAsync(CancellationToken stopping)
    {
        TimeSpan wait = committer.Interval is { } interval && interval < RequestLimits.WaitMax ? interval : RequestLimits.WaitMax;
        wait = TimeSpan.FromMilliseconds(Math.Min(wait.TotalMilliseconds, sessionTimeout.TotalMilliseconds / BeatsPerSession));
        AssignedPartition[] revoking = [.. _assignment.Partitions.Where(each => each.Revoking)];
        (OwnedPartition Owner, Task Idle)[] ending = partitions.End(revoking.Select(PartitionId.Of).ToHashSet());

        // A message in flight holds back only its own partition, for as long as it takes. Heartbeats and commits continue meanwhile.
        OwnedPartition[] idle = [.. ending.Where(each => each.Idle.IsCompleted).Select(each => each.Owner)];
        Dictionary<PartitionId, Task> busy =
            ending.ExceptBy(idle, each => each.Owner).ToDictionary(each => each.Owner.Id, each => each.Idle);
        PartitionRef[] released =
        [
            .. revoking.Where(each => !busy.ContainsKey(PartitionId.Of(each))).Take(RequestLimits.PartitionsMax).Select(each => each.Ref),
        ];
        if (idle.Length > 0)
        {
            await GiveBackAsync(idle, stopping).ConfigureAwait(false);
        }
        else if (busy.Count > 0 && released.Length == 0)
        {
            using var pause = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            await Task.WhenAny(busy.Values.Append(Task.Delay(wait, requests.Time, pause.Token))).ConfigureAwait(false);
            await pause.CancelAsync().ConfigureAwait(false);
        }

        wait = ending.Length + released.Length > 0 ? TimeSpan.Zero : wait;
        Take(await SendHeartbeatAsync(released.Length > 0 ? released : null, wait, stopping).ConfigureAwait(false), stopping);
    }

    private Task<GroupAssignment> SendHeartbeatAsync(PartitionRef[]? released, TimeSpan wait, CancellationToken cancellationToken)
    {
        Volatile.Write(ref _lastBeat, requests.Time.GetTimestamp());

        // The timer is read before the assignment, so that a response never confirms a later session.
        return queue?.Timer.ConfirmAsync(SendAsync) ?? SendAsync();

        Task<GroupAssignment> SendAsync()
        {
            GroupAssignment known = _assignment;
            var heartbeat = new GroupHeartbeat { JoinedAt = known.JoinedAt, Generation = known.Generation, Released = released };
            return requests.HeartbeatAsync(heartbeat, wait, cancellationToken);
        }
    }

    /// <summary>Commits and drops partitions that have no message in flight.</summary>
    private async Task GiveBackAsync(OwnedPartition[] idle, CancellationToken stopping)
    {
        await committer.CommitLastAsync(idle, stopping).ConfigureAwait(false);
        await attempts.TakeBackAsync(idle, stopping).ConfigureAwait(false);
        partitions.Drop(idle.ToHashSet().Contains);
    }
}

/// <summary>The requests of one member to its group.</summary>
internal sealed class MemberRequests(WiberClient client, string group, GroupConsumerOptions options)
{
    public string Group { get; } = group;

    public TimeProvider Time => client.Time;

    /// <summary>The member's name.</summary>
    public string Member { get; } = options.Member ?? DefaultMemberName.On(Environment.MachineName);

    /// <summary>
    /// Joins the group. A cancelled request can still reach the node, and its member would hold partitions and block a reset until its
    /// session expires. A cancellation therefore lets the request complete briefly, so that the caller gets a session that it can leave.
    /// </summary>
    /// <exception cref="WiberApiException">Refused, or not confirmed in time.</exception>
    public async Task<GroupAssignment> JoinAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var join = new GroupJoin
        {
            Topics = options.Topics,
            SessionTimeoutMs = (int)options.SessionTimeout.TotalMilliseconds,
            Client = options.Client ?? $"{Environment.MachineName}/{Environment.ProcessId}",
            Queue = options.Queue,
        };
        using var grace = new LinkedTimeout(Time, CancellationToken.None);
        using CancellationTokenRegistration cancelled = cancellationToken.Register(() => grace.Restart(RequestLimits.WaitMax));
        try
        {
            return await client.JoinGroupAsync(Group, Member, join, grace.Token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is WiberApiException or OperationCanceledException && cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
    }

    /// <summary>Joins after the session has ended. The queue existed before, so a missing one was deleted.</summary>
    /// <exception cref="WiberApiException">The queue was deleted, or see <see cref="JoinAsync"/>.</exception>
    public async Task<GroupAssignment> RejoinAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await JoinAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error) when (options.Queue && error.Code == WiberErrorCodes.UnknownGroup)
        {
            string detail = $"queue \"{Group}\" was deleted; {Remedies.Declare(Group, options.Topics[0])}, and start the worker again";
            throw new WiberApiException(WiberErrorCodes.QueueDeleted, null, client.Reword(detail));
        }
    }

    /// <exception cref="WiberApiException">Refused, or no node answered in time.</exception>
    public Task<GroupAssignment> HeartbeatAsync(GroupHeartbeat heartbeat, TimeSpan wait, CancellationToken cancellationToken) =>
        client.HeartbeatAsync(Group, Member, heartbeat, wait, cancellationToken);

    /// <exception cref="WiberApiException">Refused as a whole, or not confirmed in time.</exception>
    public Task<CommitAnswer> CommitAsync(long joinedAt, CommitOffset[] offsets, CancellationToken cancellationToken) =>
        client.CommitAsync(Group, new GroupCommit { Member = Member, JoinedAt = joinedAt, Offsets = offsets }, cancellationToken);

    /// <exception cref="WiberApiException">Refused, or not confirmed in time.</exception>
    public Task<AttemptAnswer> CountAttemptAsync(GroupAttempt attempt, CancellationToken cancellationToken) =>
        client.CountAttemptAsync(Group, attempt with { Member = Member }, cancellationToken);

    /// <exception cref="WiberApiException">The request was rejected, or was not confirmed in time.</exception>
    public Task<LeaseResponse> LeaseAsync(
        LeaseRequest lease, TimeSpan wait, bool acceptsPartial, CancellationToken cancellationToken) =>
        client.LeaseAsync(Group, Member, lease, wait, acceptsPartial, cancellationToken);

    /// <exception cref="WiberApiException">Another one has its name, or it was not confirmed in time.</exception>
    public Task LeaveAsync(long joinedAt, CancellationToken cancellationToken) =>
        client.LeaveGroupAsync(Group, Member, joinedAt, cancellationToken);
}

/// <summary>What bounds the requests of a consumer in a group.</summary>
internal static class RequestLimits
{
    /// <summary>
    /// How many partitions one may name. With names as long as may be they make up less than the largest body that a node takes.
    /// </summary>
    public const int PartitionsMax = 2_000;

    /// <summary>How long a node may wait for something to answer.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    /// <summary>How long to pause after a failure that may pass.</summary>
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);
}

/// <summary>What the errors of nodes mean to a consumer in a group.</summary>
internal static class GroupErrors
{
    /// <summary>Whether the group has no such member; and it is forgotten with its last one if nothing was committed.</summary>
    public static bool IsGivenUp(WiberApiException error) =>
        error.Code is WiberErrorCodes.UnknownMember or WiberErrorCodes.UnknownGroup;

    /// <summary>
    /// Whether a request belongs to a session that has ended. A slow message can outlast a rejoin of its own consumer, so only a
    /// heartbeat can tell that another consumer has taken the name.
    /// </summary>
    public static bool IsOfEndedSession(WiberApiException error) => IsGivenUp(error) || error.Code == WiberErrorCodes.MemberReplaced;

    /// <summary>A node that is behind may not know what the group's assignment knows already.</summary>
    public static bool IsNotThereYet(WiberApiException error) =>
        error.Code is WiberErrorCodes.UnknownTopic or "unknown_partition";
}

/// <summary>
/// The name of a consumer that was given none: its host's, as far as a name may have that, and a number of its own.
/// </summary>
internal static class DefaultMemberName
{
    private const int HostCharsMax = 200;

    private static readonly SearchValues<char> Allowed =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");

    /// <summary>A name that nobody else has, and that a member may have whatever the host is called.</summary>
    public static string On(string host)
    {
        string shown = string.Concat(host.Take(HostCharsMax).Select(each => Allowed.Contains(each) ? each : '-'));
        return $"{shown}-{Guid.NewGuid():n}";
    }
}
