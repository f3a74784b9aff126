namespace Wiber.Client.Consuming;

/// <summary>
/// Decides what becomes of messages that fail: tries them again after a pause, during which their partition waits, and lets the cluster
/// count the attempts if they are to end.
/// <para>
/// A message may also end the whole consumer, which then cannot say that it failed. So the first message of each partition is noted as
/// begun before it is handed out. Who finds such a note of another consumer does the same with the messages behind it, one by one:
/// the one that ends consumers is then known by the second time.
/// </para>
/// <para>
/// A first attempt that was left open proves nothing: the message may have run beside the one that crashed the consumer, or finished
/// without being committed. It only makes the message a suspect. Later attempts that are noted run alone and are committed before
/// anything else starts, so only the message that causes the crashes uses up its attempts.
/// </para>
/// </summary>
internal sealed class AttemptCounter(
    MemberRequests requests,
    GroupConsumerOptions options,
    OwnedPartitions partitions,
    OffsetCommitter committer,
    PartitionFetcher fetcher,
    CancellationToken stopping)
{
    public const string Abandoned = "the consumer stopped while processing this message";

    /// <summary>A crash dead-letters a message only after an attempt that ran alone, even if the limit is one attempt.</summary>
    private const int CrashAttemptsMin = 2;

    /// <summary>Without an attempt limit, the cluster learns of a message after this many failures.</summary>
    private const int StuckAttemptsMin = 4;

    private readonly object _reporting = new();
    private readonly RetryOptions _retry = options.Retry ?? new RetryOptions { Attempts = null };

    // The partition of the last attempt that ran alone, until its result is committed.
    private volatile OwnedPartition? _suspect;

    /// <summary>Whether the cluster counts attempts, and therefore crashes.</summary>
    public bool IsCounting => _retry.Attempts is not null;

    /// <summary>
    /// Whether messages of a partition are noted as begun one by one, so that none may begin before those in front of it are done.
    /// </summary>
    public bool NotesBegins(OwnedPartition owner) => _retry.Attempts is not null && owner.NotesBegins;

    /// <summary>Whether a crash during an attempt would count against its message, which must therefore run alone.</summary>
    public bool MustRunAlone(FetchedMessage next, int attempt)
    {
        lock (partitions.Gate)
        {
            return IsCounting && attempt > 1 && (next.Owner.NotesBegins || next.Owner.Begun?.Offset == next.Message.Offset);
        }
    }

    /// <summary>Commits a suspect that ran alone and finished, so that the next crash is not counted against it.</summary>
    /// <exception cref="WiberApiException">The commit was rejected.</exception>
    public async ValueTask CommitClearedSuspectAsync(CancellationToken cancellationToken)
    {
        while (_suspect is { IsEnding: false } owner)
        {
            try
            {
                await committer.CommitAsync(owner, cancellationToken).ConfigureAwait(false);
                _suspect = null;
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                await Task.Delay(RequestLimits.RetryPause, requests.Time, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (GroupErrors.IsOfEndedSession(error))
            {
                _suspect = null;
            }
        }
    }

    /// <summary>Notes that a message is about to be handed out, if that is called for; says whether it may be.</summary>
    /// <param name="next">The message.</param>
    /// <param name="attempt">Which attempt at it that is.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="WiberApiException">The cluster refuses to count.</exception>
    public async Task<bool> TryBeginAsync(FetchedMessage next, int attempt, CancellationToken cancellationToken)
    {
        if (_retry.Attempts is null || !next.Owner.MustNoteBegin(next.Message.Offset))
        {
            return true;
        }

        lock (partitions.Gate)
        {
            // Before it is asked for: who gives up waiting for the answer must take it back all the same.
            next.Owner.NoteBegun(next.Message.Offset, attempt);
        }

        AttemptAnswer? answer = await CountAsync(next, attempt, reason: null, cancellationToken).ConfigureAwait(false);
        if (answer is null)
        {
            return false;
        }

        if (answer.PauseMs is null)
        {
            Pass(next);
            if (answer.Dead is not null)
            {
                Report(new MessageFailure(next.Message, Abandoned, answer.Attempt) { DeadLetter = answer.Dead });
            }

            return false;
        }

        if (attempt > 1)
        {
            _suspect = next.Owner;
        }

        return true;
    }

    /// <summary>Lets a message that failed come again after a pause, or the group go on behind it.</summary>
    /// <exception cref="WiberApiException">The cluster refuses to count.</exception>
    public async Task<MessageFailure> FailAsync(FetchedMessage failed, AttemptError error, CancellationToken cancellationToken)
    {
        MessageFailure failure = await CountFailureAsync(
            failed, failed.Owner.AttemptAt(failed.Message.Offset), error, cancellationToken).ConfigureAwait(false);
        if (failure.Pause is { } pause)
        {
            Wait(failed, failure.Attempt, pause);
        }
        else
        {
            Pass(failed);
        }

        Report(failure);
        return failure;
    }

    /// <summary>
    /// Counts an attempt that failed, and says what becomes of the message; whoever asks sees to that. Everything before it must be done,
    /// because the cluster counts with the committed offset.
    /// </summary>
    /// <exception cref="WiberApiException">The cluster refuses to count.</exception>
    public async Task<MessageFailure> CountFailureAsync(
        FetchedMessage failed, int attempt, AttemptError error, CancellationToken cancellationToken)
    {
        if (_retry.Attempts is null)
        {
            // The mark commits the earlier messages, which a caller that commits manually may still be buffering.
            if (attempt >= StuckAttemptsMin && options.CommitInterval is not null)
            {
                await MarkStuckAsync(failed, error.Reason, cancellationToken).ConfigureAwait(false);
            }

            return FailureAhead(failed, attempt, error)!;
        }

        AttemptAnswer? answer = await CountAsync(failed, attempt, error.Reason, cancellationToken).ConfigureAwait(false);
        return new MessageFailure(failed.Message, error.Describe(answer?.DeadLetterError), answer?.Attempt ?? attempt)
        {
            // Without an answer the partition is another member's, who tries it next.
            Pause = answer is null ? TimeSpan.Zero : answer.PauseMs is { } pauseMs ? TimeSpan.FromMilliseconds(pauseMs) : null,
            DeadLetter = answer?.Dead,
            Exception = error.Exception,
        };
    }

    /// <summary>
    /// What becomes of a message that failed before those in front of it were done, which only the consumer counts; null if that was its
    /// last attempt, of which the cluster must hear.
    /// </summary>
    public MessageFailure? FailureAhead(FetchedMessage failed, int attempt, AttemptError error) => attempt >= _retry.Attempts
        ? null
        : new MessageFailure(failed.Message, error.Reason, attempt) { Pause = _retry.PauseAfter(attempt), Exception = error.Exception };

    /// <summary>Tells of a failure, one after the other.</summary>
    public void Report(MessageFailure failure)
    {
        lock (_reporting)
        {
            options.OnFailure?.Invoke(failure);
        }
    }

    /// <summary>Takes back what was noted of messages that were begun, and left without failing: that was no attempt.</summary>
    public async Task TakeBackAsync(OwnedPartition[] ending, CancellationToken cancellationToken)
    {
        foreach (OwnedPartition owner in ending)
        {
            if (owner.Begun is { } begun)
            {
                GroupAttempt attempt = Describe(owner, begun.Offset, begun.Attempt - 1, reason: null) with { Attempts = null };
                await committer.InTurnAsync(
                    () => requests.CountAttemptAsync(attempt, cancellationToken), cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Attempt 0 counts nothing, so that a later consumer with a limit still gets all of its attempts.</summary>
    private async Task MarkStuckAsync(FetchedMessage failed, string reason, CancellationToken cancellationToken)
    {
        try
        {
            await CountAsync(failed, attempt: 0, reason, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException)
        {
            // The mark is only a diagnosis, so a rejection must not stop the consumer.
        }
    }

    /// <summary>Counts an attempt, however long the cluster has no leader; nothing if the partition is not this consumer's any
    /// more.</summary>
    private async Task<AttemptAnswer?> CountAsync(
        FetchedMessage tried, int attempt, string? reason, CancellationToken cancellationToken)
    {
        long offset = tried.Message.Offset;
        while (partitions.IsOfThisSession(tried.Owner))
        {
            try
            {
                // It commits what was done before the message.
                await committer.MakeSafeAsync(cancellationToken).ConfigureAwait(false);
                return await committer.InTurnAsync(
                    async () =>
                    {
                        await committer.ReportStartAsync(tried.Owner, offset, cancellationToken).ConfigureAwait(false);
                        AttemptAnswer answer = await requests.CountAttemptAsync(
                            Describe(tried.Owner, offset, attempt, reason), cancellationToken).ConfigureAwait(false);
                        lock (partitions.Gate)
                        {
                            // A commit of the same offset, as may be due, would set the count back.
                            tried.Owner.NoteCommitted(answer.PauseMs is null ? offset + 1 : offset);
                        }

                        return answer;
                    },
                    cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (error.IsTransient && !IsCounting)
            {
                // A stuck mark must not wait for a leader. The next failure repeats it.
                return null;
            }
            catch (WiberApiException error) when (error.IsTransient)
            {
                await Task.Delay(RequestLimits.RetryPause, requests.Time, cancellationToken).ConfigureAwait(false);
            }
            catch (WiberApiException error) when (
                GroupErrors.IsOfEndedSession(error) || GroupErrors.IsNotThereYet(error) || error.Code == "not_owner")
            {
                // If it is this consumer's all the same, the next heartbeat gives it anew, from where the group is.
                partitions.Drop(each => each == tried.Owner);
                return null;
            }
        }

        return null;
    }

    private GroupAttempt Describe(OwnedPartition owner, long offset, int attempt, string? reason) => new()
    {
        JoinedAt = owner.JoinedAt,
        Topic = owner.Partition.Topic,
        TopicNumber = owner.Id.TopicNumber,
        Partition = owner.Partition.Partition,
        Offset = offset,
        Attempt = attempt,
        Reason = reason,
        Attempts = reason is null && _retry.Attempts < CrashAttemptsMin ? CrashAttemptsMin : _retry.Attempts,
        PauseMs = (int)_retry.FirstPause.TotalMilliseconds,
        PauseMsMax = (int)_retry.LongestPause.TotalMilliseconds,
        DeadTopic = _retry.DeadLetterTopic,
    };

    private void Pass(FetchedMessage message)
    {
        lock (partitions.Gate)
        {
            message.Owner.MarkDone(message.Message.Offset + 1);
        }
    }

    private void Wait(FetchedMessage failed, int attempt, TimeSpan pause)
    {
        lock (partitions.Gate)
        {
            failed.Owner.NoteFailed(failed.Message.Offset);
        }

        if (partitions.BeginAgain(failed.Owner, failed.Message.Offset, attempt, stopping) is { } again)
        {
            again.Fetching = Task.Run(() => FetchLaterAsync(failed.Owner, again, pause), CancellationToken.None);
        }
    }

    private async Task FetchLaterAsync(OwnedPartition before, OwnedPartition again, TimeSpan pause)
    {
        await before.Fetching.ConfigureAwait(false);
        before.Stop.Dispose();
        try
        {
            await Task.Delay(pause, requests.Time, again.Stop.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The partition is not this consumer's any more.
            return;
        }

        await fetcher.FetchAsync(again).ConfigureAwait(false);
    }
}
