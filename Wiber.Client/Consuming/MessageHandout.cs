using System.Threading.Channels;

namespace Wiber.Client.Consuming;

/// <summary>Hands out fetched messages one at a time, and knows whether the last one was worked on.</summary>
internal sealed class MessageHandout(
    ChannelReader<FetchedMessage> fetched,
    OwnedPartitions partitions,
    OffsetCommitter committer,
    AttemptCounter attempts,
    string group,
    Delivery delivery)
{
    // Handed out, and not said to be done.
    private FetchedMessage? _unfinished;

    // Its caller said that it failed, whatever came of that.
    private bool _hasFailed;

    public static InvalidOperationException NoCurrentMessage() => new(
        "no message is being processed; call FailAsync once, after receiving a message and before marking it as done");

    /// <summary>What to hand out next; nothing when the consumer has ended.</summary>
    public async Task<FetchedMessage?> FindNextAsync(CancellationToken cancellationToken)
    {
        if (TryHandOutAgain(out FetchedMessage unfinished))
        {
            return unfinished;
        }

        await attempts.CommitClearedSuspectAsync(cancellationToken).ConfigureAwait(false);
        while (await fetched.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
        {
            // It stays where it is until it is decided, so that whoever is cancelled meanwhile finds it again.
            while (fetched.TryPeek(out FetchedMessage next))
            {
                bool isHandedOut = await TryHandOutAsync(next, cancellationToken).ConfigureAwait(false);
                fetched.TryRead(out _);
                if (isHandedOut)
                {
                    return next;
                }
            }
        }

        return null;
    }

    /// <summary>The next message is asked for: the one before is worked on, unless it failed and that could not be counted.</summary>
    public void MarkDoneUnlessFailed()
    {
        if (!_hasFailed)
        {
            MarkDone();
        }
    }

    /// <summary>The message handed out last is worked on.</summary>
    public void MarkDone()
    {
        lock (partitions.Gate)
        {
            if (_unfinished is { } done)
            {
                done.Owner.MarkDone(done.Message.Offset + 1);
                _unfinished = null;
            }
        }
    }

    /// <summary>The message handed out last failed; says what becomes of it.</summary>
    /// <exception cref="InvalidOperationException">None is in the caller's hands.</exception>
    /// <exception cref="WiberApiException">The cluster refuses to count.</exception>
    public async Task<MessageFailure> FailAsync(AttemptError error, CancellationToken cancellationToken)
    {
        FetchedMessage failed;
        lock (partitions.Gate)
        {
            failed = _unfinished ?? throw NoCurrentMessage();
            _hasFailed = true;
        }

        MessageFailure failure = await attempts.FailAsync(failed, error, cancellationToken).ConfigureAwait(false);
        lock (partitions.Gate)
        {
            _unfinished = null;
        }

        return failure;
    }

    /// <summary>The caller does not have a message in hand any more, worked on or not.</summary>
    public void TakeBack(FetchedMessage handedOut)
    {
        lock (partitions.Gate)
        {
            handedOut.Owner.TakeBack();
        }
    }

    /// <summary>A message that was left unfinished comes again, before those behind it.</summary>
    private bool TryHandOutAgain(out FetchedMessage next)
    {
        lock (partitions.Gate)
        {
            _hasFailed = false;
            next = _unfinished ?? default;
            bool isDue = _unfinished is not null && !next.Owner.IsEnding && delivery == Delivery.AtLeastOnce;
            if (isDue)
            {
                next.Owner.HandOut();
            }
            else
            {
                _unfinished = null;
            }

            return isDue;
        }
    }

    /// <summary>Whether a message may be handed out: its partition is still this consumer's, and at most once holds.</summary>
    private async Task<bool> TryHandOutAsync(FetchedMessage next, CancellationToken cancellationToken)
    {
        if (!next.IsFor(group))
        {
            // Of a partition that is ending, those in front of it were left out.
            lock (partitions.Gate)
            {
                if (!next.Owner.IsEnding)
                {
                    next.Owner.MarkDone(next.Message.Offset + 1);
                }
            }

            return false;
        }

        if (delivery == Delivery.AtMostOnce
            && !await committer.TryCommitFirstAsync(next, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        if (next.Owner.IsEnding
            || !await attempts.TryBeginAsync(
                next, next.Owner.AttemptAt(next.Message.Offset), cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        lock (partitions.Gate)
        {
            if (next.Owner.IsEnding)
            {
                // With at most once it is gone: it was committed and is not handed out.
                return false;
            }

            next.Owner.HandOut();
            next.Owner.Finished.NoteDelivery(next.Message.Offset);
            next.Message.Attempt = next.Owner.AttemptAt(next.Message.Offset);
            _unfinished = next;
            return true;
        }
    }
}
