using System.Runtime.CompilerServices;
using Wiber.Client.Reading;
using Wiber.Protocol.Transport;

namespace Wiber.Admin.Reading;

internal sealed partial class TopicReader
{
    /// <summary>For each page, the node first reads and sorts again the 1,000 messages that the previous page held back.</summary>
    private const int OrderedFetchLimit = 5_000;

    private static readonly TimeSpan OrderedPause = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Reads a timestamp-ordered source up to the end that the topic has when the call starts, waiting for messages that are
    /// still held back.
    /// </summary>
    /// <exception cref="WiberApiException">The topic does not exist, or no node responded in time.</exception>
    /// <exception cref="TimeoutException">The responding node is lagging and does not catch up.</exception>
    public async IAsyncEnumerable<Message> ReadOrderedAsync(
        FetchStart start, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var barrier = new ReadBarrier();
        TopicPosition end = (await FetchAsync(new(FetchStart.Latest, 1), barrier, cancellationToken).ConfigureAwait(false)).GetPosition();
        await using PageReader pages = OpenPages(barrier, cancellationToken, OrderedFetchLimit);
        long lastProgress = _time.NowMs();
        while (true)
        {
            FetchAnswer answer = await pages.FetchAsync(start).ConfigureAwait(false);
            foreach (Message message in answer.Messages.Where(each => end.HasPassed(each) && !DeadLetter.IsSentBack(each)))
            {
                yield return message;
            }

            if (answer.GetPosition().HasReached(end))
            {
                yield break;
            }

            start = FetchStart.AtCursor(answer.Cursor!).InHistory(answer.History);
            bool isBehind = answer is { Messages.Count: 0, Held: 0, Complete: not false };
            lastProgress = isBehind ? lastProgress : _time.NowMs();
            if (_time.NowMs() - lastProgress > CatchUpPatience.TotalMilliseconds)
            {
                throw new TimeoutException("cannot read to the end of the topic: the responding node is lagging and made no "
                    + $"progress for {CatchUpPatience.TotalSeconds:0} s; retry, or read from another node");
            }

            if (answer.Complete is not false)
            {
                await Task.Delay(OrderedPause, _time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Reads a timestamp-ordered source indefinitely, through node failures, even if the topic does not exist yet.
    /// </summary>
    public async IAsyncEnumerable<Message> FollowOrderedAsync(
        FetchStart start, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        string? told = null;
        await using PageReader pages = OpenPages(barrier: null, cancellationToken);
        while (true)
        {
            FetchAnswer? answer = null;
            try
            {
                answer = await pages.FetchAsync(start).ConfigureAwait(false);
                told = null;
            }
            catch (WiberApiException error) when (MayPass(error))
            {
                // Everything that will be in a topic that is not there yet is published from now on.
                start = error.Code == WiberErrorCodes.UnknownTopic ? start.InNewTopic() : start;
                Tell(error, ref told);
            }

            foreach (Message message in answer?.Messages.Where(each => !DeadLetter.IsSentBack(each)) ?? [])
            {
                yield return message;
            }

            start = answer?.Cursor is { } cursor ? FetchStart.AtCursor(cursor).InHistory(answer.History) : start;
            if (answer?.Complete is not false)
            {
                await Task.Delay(OrderedPause, _time, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
