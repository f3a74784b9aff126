namespace Wiber.Client.Consuming;

/// <summary>Commits how far a consumer is in its partitions, one commit after the other.</summary>
internal sealed class OffsetCommitter(MemberRequests requests, GroupConsumerOptions options, OwnedPartitions partitions)
    : IDisposable
{
    private readonly SemaphoreSlim _committing = new(1);
    private long _callbackStart;

    /// <summary>The <see cref="TimeProvider"/> timestamp at which a running <see cref="GroupConsumerOptions.BeforeCommit"/> began.</summary>
    public long? CallbackStart => Volatile.Read(ref _callbackStart) is not 0 and var start ? start : null;

    /// <summary>
    /// How often what is due is committed by itself; null if it is left to the caller. With at most once, where partitions begin
    /// is all that is due.
    /// </summary>
    public TimeSpan? Interval =>
        options.CommitInterval ?? (options.Delivery == Delivery.AtMostOnce ? RequestLimits.WaitMax : null);

    /// <summary>Commits everything that was worked on so far.</summary>
    /// <exception cref="WiberApiException">Refused as a whole, or not confirmed in time; it may be said again.</exception>
    public Task CommitAsync(CancellationToken cancellationToken) => CommitAsync(partitions.ToArray(), cancellationToken);

    /// <summary>Commits the finished messages of one partition.</summary>
    /// <exception cref="WiberApiException">The commit was rejected, or was not confirmed in time.</exception>
    public Task CommitAsync(OwnedPartition owner, CancellationToken cancellationToken) => CommitAsync([owner], cancellationToken);

    /// <summary>Commits partitions that the consumer is to let go of, unless commits are left to the caller.</summary>
    /// <exception cref="WiberApiException">Refused as a whole, or not confirmed in time; it may be said again.</exception>
    public Task CommitLastAsync(OwnedPartition[] ending, CancellationToken cancellationToken) =>
        Interval is null ? Task.CompletedTask : CommitAsync(ending, cancellationToken);

    /// <summary>Returns the partition of a message, or null if the consumer has lost it since the delivery.</summary>
    public OwnedPartition? FindOwner(Message message) => Array.Find(
        partitions.ToArray(),
        each => each.Partition == new PartitionRef(message.Topic, message.Partition)
            && (message.Origin is not AssignmentOrigin origin || origin == each.Origin));

    /// <summary>Finishes a message, and commits its partition up to the first unfinished one.</summary>
    /// <exception cref="WiberApiException">The partition is another one's, or it was not confirmed in time.</exception>
    public async Task CommitAsync(Message message, CancellationToken cancellationToken)
    {
        OwnedPartition owner = FindOwner(message) ?? throw NotOwner(message);
        long done = owner.Done ?? 0;

        // If this throws, the message stays unfinished, so that the commit of a later one does not include it.
        await MakeSafeAsync(cancellationToken).ConfigureAwait(false);
        if (options.CommitInterval is not null)
        {
            owner.Finished.SkipTo(done);
        }

        long finished = owner.Finished.Finish(message.Offset, message.Offset + 1);
        if (finished <= message.Offset)
        {
            return;
        }

        CommitOffset commit = owner.At(finished);
        CommitAnswer answer = await SendAsync(owner.JoinedAt, [commit], cancellationToken).ConfigureAwait(false);
        if (answer.Refused.Count > 0)
        {
            throw NotOwner(message);
        }

        lock (partitions.Gate)
        {
            owner.NoteCommitted(commit.Offset);
        }
    }

    /// <summary>Commits a message that is to be handed out; says whether it may be.</summary>
    /// <exception cref="WiberApiException">Refused, and not because the partition is another one's.</exception>
    public async Task<bool> TryCommitFirstAsync(FetchedMessage next, CancellationToken cancellationToken)
    {
        CommitOffset commit = next.Owner.At(next.Message.Offset + 1);
        while (!next.Owner.IsEnding && commit.Offset > (next.Owner.Committed ?? 0))
        {
            try
            {
                CommitAnswer answer = await SendAsync(next.Owner.JoinedAt, [commit], cancellationToken).ConfigureAwait(false);
                lock (partitions.Gate)
                {
                    // Where the group is further on, this message was committed, and handed out, before; so were some behind it.
                    next.Owner.NoteCommitted(answer.Behind is [var ahead] ? ahead.Offset : commit.Offset);
                }

                return answer.Refused.Count + answer.Behind.Count == 0;
            }
            catch (WiberApiException error) when (GroupErrors.IsGivenUp(error) || error.IsTransient)
            {
                // Whether the partition is still this consumer's, the next heartbeat says.
                await Task.Delay(RequestLimits.RetryPause, requests.Time, cancellationToken).ConfigureAwait(false);
            }
        }

        return false;
    }

    /// <summary>
    /// Makes the partition's first commit ahead of an attempt, which commits the same offset but cannot report the group's start.
    /// The caller must be in <see cref="InTurnAsync"/>.
    /// </summary>
    public async Task ReportStartAsync(OwnedPartition owner, long offset, CancellationToken cancellationToken)
    {
        if (owner.Committed is null or 0 && owner.At(offset) is var commit && commit.StartOffset < offset)
        {
            await SendNowAsync(owner.JoinedAt, [commit], cancellationToken).ConfigureAwait(false);
            lock (partitions.Gate)
            {
                owner.NoteCommitted(offset);
            }
        }
    }

    /// <summary>Does what changes offsets: one after the other, so that a later one never overtakes an earlier one.</summary>
    public async Task<T> InTurnAsync<T>(Func<Task<T>> change, CancellationToken cancellationToken)
    {
        await _committing.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            return await change().ConfigureAwait(false);
        }
        finally
        {
            _committing.Release();
        }
    }

    /// <summary>Makes safe what was done with messages, before they are committed.</summary>
    public async Task MakeSafeAsync(CancellationToken cancellationToken)
    {
        Volatile.Write(ref _callbackStart, requests.Time.GetTimestamp());
        try
        {
            await (options.BeforeCommit?.Invoke(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        }
        finally
        {
            Volatile.Write(ref _callbackStart, 0);
        }
    }

    public void Dispose() => _committing.Dispose();

    private static WiberApiException NotOwner(Message message) => new(
        "not_owner",
        409,
        $"cannot commit: partition {message.Partition} of topic {message.Topic} is no longer assigned to this consumer");

    // What is due is looked up in turn: a count of attempts that came between is kept with the same offset, and would be lost.
    private Task CommitAsync(OwnedPartition[] committed, CancellationToken cancellationToken) => InTurnAsync(
        async () =>
        {
            (OwnedPartition Owner, CommitOffset Offset)[] due;
            lock (partitions.Gate)
            {
                due = [.. committed.Where(each => each.ToCommit() is not null).Select(each => (each, each.ToCommit()!))];
            }

            if (due.Length > 0)
            {
                await MakeSafeAsync(cancellationToken).ConfigureAwait(false);
            }

            foreach ((OwnedPartition Owner, CommitOffset Offset)[] part in due.Chunk(RequestLimits.PartitionsMax))
            {
                // All of them are of one join: with another one, all partitions of the one before are dropped.
                await SendNowAsync(
                    part[0].Owner.JoinedAt, [.. part.Select(each => each.Offset)], cancellationToken).ConfigureAwait(false);
                lock (partitions.Gate)
                {
                    foreach ((OwnedPartition owner, CommitOffset offset) in part)
                    {
                        // What is not this member's any more is delivered to its new owner.
                        owner.NoteCommitted(offset.Offset);
                    }
                }
            }

            return due.Length;
        },
        cancellationToken);

    /// <exception cref="WiberApiException">
    /// Refused, as a whole or for a partition that is the member's; or not confirmed in time.
    /// </exception>
    private Task<CommitAnswer> SendAsync(long joinedAt, CommitOffset[] offsets, CancellationToken cancellationToken) =>
        InTurnAsync(() => SendNowAsync(joinedAt, offsets, cancellationToken), cancellationToken);

    private async Task<CommitAnswer> SendNowAsync(long joinedAt, CommitOffset[] offsets, CancellationToken cancellationToken)
    {
        CommitAnswer answer = await requests.CommitAsync(joinedAt, offsets, cancellationToken).ConfigureAwait(false);
        return answer.Refused.FirstOrDefault(each => each.Code is not ("not_owner" or "unknown_partition")) is { } problem
            ? throw new WiberApiException(
                problem.Code,
                409,
                $"the offset commit for partition {problem.Partition} of topic {problem.Topic} was rejected, because "
                    + (problem.Code == "offset_out_of_range"
                        ? "the offset is past the end of the partition"
                        : "the cluster has reached its limit of committed offsets; delete unused groups"),
                null)
            : answer;
    }
}
