using System.Threading.Channels;

namespace Wiber.Client.Consuming;

/// <summary>
/// Works on several messages at a time, also of one partition: those of a key one after the other and in order. What is done is committed
/// up to the first message of a partition that is not; <see cref="MessageWindow"/> bounds how far ahead of it the work runs.
/// <para>
/// While a message waits for its next attempt, only its key waits. The cluster counts attempts with the committed offset. So it hears of
/// those at a message once everything before that is done; until then the consumer counts.
/// </para>
/// </summary>
internal sealed class ParallelHandler(
    ChannelReader<FetchedMessage> fetched,
    OwnedPartitions partitions,
    AttemptCounter attempts,
    string group,
    int parallel,
    TimeProvider time)
{
    // What may begin. What is left when the work is cut short is there when it goes on.
    private readonly Channel<PendingMessage> _ready = Channel.CreateUnbounded<PendingMessage>();

    /// <summary>Works on messages until it is to end or the consumer has ended, and then until those in hand have ended.</summary>
    /// <param name="handler">Works on one message.</param>
    /// <param name="ending">Lets no more messages begin.</param>
    /// <param name="cancellationToken">Does so too, and is given to <paramref name="handler"/>.</param>
    public async Task HandleAsync(HandlerInvoker handler, CancellationToken ending, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ending, cancellationToken);
        using AttemptSlots? slots = attempts.IsCounting ? new AttemptSlots(parallel) : null;
        Task[] working =
        [
            Task.Run(() => SortAsync(stop.Token), CancellationToken.None),
            .. Enumerable.Range(0, parallel).Select(
                _ => Task.Run(() => WorkAsync(handler, slots, stop.Token, cancellationToken), CancellationToken.None)),
        ];
        await Task.WhenAny(working).ConfigureAwait(false);
        await stop.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(working).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        ending.ThrowIfCancellationRequested();
    }

    /// <summary>Brings what is fetched into the window of its partition.</summary>
    private async Task SortAsync(CancellationToken stopping)
    {
        while (await NextOfAsync(fetched, stopping).ConfigureAwait(false) is (true, var next))
        {
            lock (partitions.Gate)
            {
                if (next.IsFor(group))
                {
                    next.Owner.Finished.NoteDelivery(next.Message.Offset);
                }

                next.Owner.Window!.Add(new PendingMessage(next), _ready.Writer);
            }
        }
    }

    private async Task WorkAsync(
        HandlerInvoker handler, AttemptSlots? slots, CancellationToken stopping, CancellationToken cancellationToken)
    {
        while (await NextOfAsync(_ready.Reader, stopping).ConfigureAwait(false) is (true, { } next))
        {
            bool isAlone = slots is not null && next.LastError is null && attempts.MustRunAlone(next.Fetched, next.Attempt);
            int held;
            try
            {
                held = slots is null ? 0 : await slots.AcquireAsync(isAlone, stopping).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                _ready.Writer.TryWrite(next);
                return;
            }

            try
            {
                await RunAsync(next, handler, cancellationToken).ConfigureAwait(false);
                if (isAlone)
                {
                    await attempts.CommitClearedSuspectAsync(cancellationToken).ConfigureAwait(false);
                }
            }
            finally
            {
                slots?.Release(held);
            }
        }
    }

    private async Task RunAsync(PendingMessage next, HandlerInvoker handler, CancellationToken cancellationToken)
    {
        if (!TryHandOut(next))
        {
            return;
        }

        bool isCutShort = true;
        try
        {
            await WorkOnAsync(next, handler, cancellationToken).ConfigureAwait(false);
            isCutShort = false;
        }
        finally
        {
            lock (partitions.Gate)
            {
                next.Owner.TakeBack();
            }

            if (isCutShort)
            {
                _ready.Writer.TryWrite(next);
            }
        }
    }

    /// <summary>Whether a message may begin now; else it comes again when it may, or is not this consumer's any more.</summary>
    private bool TryHandOut(PendingMessage next)
    {
        lock (partitions.Gate)
        {
            MessageWindow window = next.Owner.Window!;
            if (next.Owner.IsEnding)
            {
                return false;
            }

            if (!next.Fetched.IsFor(group))
            {
                Finish(next);
                return false;
            }

            if ((next.LastError is not null || !window.IsOpen) && !window.IsFirst(next))
            {
                window.WaitUntilFirst(next);
                return false;
            }

            next.Owner.HandOut();
            return true;
        }
    }

    private async Task WorkOnAsync(PendingMessage next, HandlerInvoker handler, CancellationToken cancellationToken)
    {
        AttemptError? error = next.LastError;
        if (error is null)
        {
            if (!await attempts.TryBeginAsync(next.Fetched, next.Attempt, cancellationToken).ConfigureAwait(false))
            {
                // Given up, or another member's by now.
                if (!next.Owner.IsEnding)
                {
                    Finish(next);
                }

                return;
            }

            OpenWindow(next.Owner);
            next.Fetched.Message.Attempt = next.Attempt;
            error = await handler.InvokeAsync(next.Fetched.Message, cancellationToken).ConfigureAwait(false);
            if (error is null)
            {
                Finish(next);
                return;
            }
        }

        await FailAsync(next, error, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lets a message that failed come again after a pause, or the group go on behind it.</summary>
    private async Task FailAsync(PendingMessage failed, AttemptError error, CancellationToken cancellationToken)
    {
        bool isFirst;
        lock (partitions.Gate)
        {
            isFirst = failed.Owner.Window!.IsFirst(failed);
        }

        MessageFailure? failure = isFirst
            ? await attempts.CountFailureAsync(failed.Fetched, failed.Attempt, error, cancellationToken).ConfigureAwait(false)
            : attempts.FailureAhead(failed.Fetched, failed.Attempt, error);
        if (failure is null)
        {
            failed.LastError = error;
            _ready.Writer.TryWrite(failed);
            return;
        }

        failed.LastError = null;
        attempts.Report(failure);
        if (failure.Pause is { } pause)
        {
            failed.Attempt = failure.Attempt + 1;
            ComeAgain(failed, pause);
        }
        else
        {
            Finish(failed);
        }
    }

    private void ComeAgain(PendingMessage failed, TimeSpan pause)
    {
        lock (partitions.Gate)
        {
            if (!failed.Owner.IsEnding)
            {
                failed.Owner.NoteFailed(failed.Offset);
                _ = ComeAgainAsync(failed, pause, failed.Owner.Stop.Token);
            }
        }
    }

    private async Task ComeAgainAsync(PendingMessage failed, TimeSpan pause, CancellationToken partitionEnds)
    {
        await Task.Delay(pause, time, partitionEnds).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ready.Writer.TryWrite(failed);
    }

    /// <summary>Lets others begin beside the first message, once it is noted as begun, if it has to be.</summary>
    private void OpenWindow(OwnedPartition owner)
    {
        lock (partitions.Gate)
        {
            if (!owner.Window!.IsOpen && !attempts.NotesBegins(owner))
            {
                owner.Window.Open(_ready.Writer);
            }
        }
    }

    private void Finish(PendingMessage message)
    {
        lock (partitions.Gate)
        {
            MessageWindow window = message.Owner.Window!;
            window.Finish(message, _ready.Writer);
            if (window.Done is { } done && !(done <= message.Owner.Done))
            {
                message.Owner.MarkDone(done);
            }
        }
    }

    /// <summary>The next one of a channel; none when it is closed, or the work stops.</summary>
    /// <exception cref="Exception">With which the channel was closed.</exception>
    private static async ValueTask<(bool IsThere, T? Next)> NextOfAsync<T>(ChannelReader<T> channel, CancellationToken stopping)
    {
        try
        {
            while (await channel.WaitToReadAsync(stopping).ConfigureAwait(false))
            {
                if (channel.TryRead(out T? next))
                {
                    return (true, next);
                }
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // What is there waits for who goes on.
        }

        return (false, default);
    }
}
