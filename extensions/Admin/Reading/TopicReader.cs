using System.Runtime.CompilerServices;
using Wiber.Client;
using Wiber.Client.Messages;
using Wiber.Client.Reading;
using Wiber.Protocol.Transport;

namespace Wiber.Admin.Reading;

/// <summary>Reads a topic, or follows it through failures without losing or repeating a message.</summary>
/// <param name="source">The topic to read.</param>
/// <param name="report">A callback that receives the reason why following is waiting, once per reason.</param>
internal sealed partial class TopicReader(IMessageSource source, Action<string> report)
{
    private const int FetchLimit = 1000;
    private const int LastLimit = 10_000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CatchUpPatience = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _time = (source as ClusterSource)?.Time ?? TimeProvider.System;

    /// <summary>
    /// Reads up to the end that the topic has when the call starts. A read of <see cref="MessageFilter.Current"/> values continues
    /// until it has caught up, because a key that is overwritten meanwhile moves past that end. It returns each key once.
    /// </summary>
    /// <exception cref="WiberApiException">The topic does not exist, or no node responded in time.</exception>
    /// <exception cref="TimeoutException">The responding node is lagging and does not catch up.</exception>
    public async IAsyncEnumerable<Message> ReadAsync(
        FetchStart start, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var barrier = new ReadBarrier();
        FetchAnswer latest = await FetchAsync(new(FetchStart.Latest, 1), barrier, cancellationToken).ConfigureAwait(false);
        TopicPosition end = latest.GetPosition();
        var position = new TopicPosition();
        FetchStart next = start;
        SeenKeys? keys = source is ClusterSource { ReadsCurrentValues: true } ? new() : null;
        await using PageReader pages = OpenPages(barrier, cancellationToken);
        long lastProgress = _time.NowMs();
        while (true)
        {
            FetchAnswer answer = await pages.FetchAsync(next).ConfigureAwait(false);
            TopicPosition answered = answer.GetPosition();
            position.Enter(answered);
            if (!answered.HasReached(end))
            {
                pages.Prefetch(FetchStart.At(answered));
            }

            foreach (Message message in answer.Messages)
            {
                // Another node may answer than before; none may lead back, and what came after the end is not asked for.
                if (!position.HasPassed(message) && (keys?.Add(message) ?? end.HasPassed(message))
                    && (keys is not null || source is ClusterSource { IncludesSentBack: true } || !DeadLetter.IsSentBack(message)))
                {
                    position.Pass(message);
                    yield return message;
                }
            }

            bool isBehind = answer is { Messages.Count: 0, Complete: not false };
            position.MoveTo(answered);
            if (position.HasReached(end) && (keys is null || answer.Complete is not false))
            {
                yield break;
            }

            lastProgress = isBehind ? lastProgress : _time.NowMs();
            if (_time.NowMs() - lastProgress > CatchUpPatience.TotalMilliseconds)
            {
                throw new TimeoutException(
                    $"cannot read to the end of the topic ({end}): the responding node is lagging at {position} and made no "
                        + $"progress for {CatchUpPatience.TotalSeconds:0} s; retry, or read from another node");
            }

            if (isBehind)
            {
                // A node that was away answers while it still catches up.
                await Task.Delay(RetryPause, _time, cancellationToken).ConfigureAwait(false);
            }

            next = FetchStart.At(position);
        }
    }

    /// <summary>Reads the most recent messages, oldest first.</summary>
    /// <exception cref="WiberApiException">The topic does not exist, or no node responded in time.</exception>
    public async IAsyncEnumerable<Message> ReadLastAsync(
        long count, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = new Stack<IReadOnlyList<Message>>();
        var barrier = new ReadBarrier();
        string? before = null;
        do
        {
            var page = FetchStart.Last((int)Math.Min(count, LastLimit), before);
            FetchAnswer answer = await FetchAsync(new(page, LastLimit), barrier, cancellationToken).ConfigureAwait(false);
            pages.Push(answer.Messages);
            count -= answer.Messages.Count;
            before = answer.Before;
        }
        while (count > 0 && before is not null);

        foreach (Message message in pages.SelectMany(page => page))
        {
            yield return message;
        }
    }

    /// <summary>
    /// Reads indefinitely, through node failures, even if the topic does not exist yet. The first response fixes the position,
    /// so messages published during a failure right after it are not skipped.
    /// </summary>
    public async IAsyncEnumerable<Message> FollowAsync(
        FetchStart start, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        (TopicPosition position, string? told) = await FindAsync(start, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            IAsyncEnumerator<Message> messages =
                source.ReceiveAsync(FetchStart.At(position), cancellationToken).GetAsyncEnumerator(cancellationToken);
            await using (messages)
            {
                while (true)
                {
                    try
                    {
                        if (!await messages.MoveNextAsync().ConfigureAwait(false))
                        {
                            yield break;
                        }
                    }
                    catch (WiberApiException error) when (MayPass(error))
                    {
                        Tell(error, ref told);
                        break;
                    }

                    told = null;
                    position.Pass(messages.Current);
                    yield return messages.Current;
                }
            }

            await Task.Delay(RetryPause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Resolves a relative start to a fixed position; for the last N messages, that of the first of them. The method waits
    /// while no node responds.
    /// </summary>
    public async Task<FetchStart> FindStartAsync(FetchStart start, CancellationToken cancellationToken) =>
        FetchStart.At((await FindAsync(start, cancellationToken).ConfigureAwait(false)).Position);

    private static bool MayPass(WiberApiException error) =>
        error.IsTransient || error.Code == WiberErrorCodes.UnknownTopic;

    /// <summary>A read that ends has a barrier. One that follows has none, and reads locally.</summary>
    private Task<FetchAnswer> FetchAsync(PageRequest page, ReadBarrier? barrier, CancellationToken cancellationToken) =>
        (source as ClusterSource)?.FetchPageAsync(page with { Barrier = barrier }, isFollowing: barrier is null, cancellationToken)
        ?? source.FetchAsync(page.Start, page.Limit, cancellationToken);

    private PageReader OpenPages(ReadBarrier? barrier, CancellationToken cancellationToken, int messages = FetchLimit) => new(
        (page, token) => FetchAsync(page, barrier, token),
        (source as ClusterSource)?.PageDuration ?? TransferSizer.Target,
        messages,
        readers: 1,
        _time,
        cancellationToken);

    /// <summary>The position that a start means now, and what was told last.</summary>
    private async Task<(TopicPosition Position, string? Told)> FindAsync(FetchStart start, CancellationToken cancellationToken)
    {
        string? told = null;
        while (true)
        {
            try
            {
                FetchAnswer answer = await FetchAsync(new(start, 1), barrier: null, cancellationToken).ConfigureAwait(false);
                TopicPosition position = answer.GetPosition();
                foreach (Message message in answer.Messages.Reverse())
                {
                    position[message.Partition] = message.Offset;
                }

                return (position, told);
            }
            catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownTopic)
            {
                // Everything that will be in it is published from now on.
                Tell(error, ref told);
                return (new TopicPosition(), told);
            }
            catch (WiberApiException error) when (MayPass(error))
            {
                Tell(error, ref told);
            }

            await Task.Delay(RetryPause, _time, cancellationToken).ConfigureAwait(false);
        }
    }

    private void Tell(WiberApiException error, ref string? told)
    {
        if (told != error.Code)
        {
            told = error.Code;
            report(error.Code == WiberErrorCodes.UnknownTopic
                ? "the topic does not exist yet; waiting for its first message"
                : $"{error.Message}; retrying");
        }
    }
}

/// <summary>Provides the messages of a topic, from a cluster or a test double.</summary>
internal interface IMessageSource
{
    /// <summary>Fetches one page without waiting for new messages.</summary>
    public Task<FetchAnswer> FetchAsync(FetchStart start, int limit, CancellationToken cancellationToken);

    /// <summary>Streams messages indefinitely.</summary>
    public IAsyncEnumerable<Message> ReceiveAsync(FetchStart start, CancellationToken cancellationToken);
}

/// <summary>Provides the messages of a topic from a cluster.</summary>
/// <param name="client">The client.</param>
/// <param name="topic">The topic.</param>
/// <param name="partition">The partition to read, or null for all partitions.</param>
/// <param name="filter">The filter, or null for all messages.</param>
/// <param name="consistency">The consistency of reads that end. A reader that follows the topic reads locally.</param>
/// <param name="order">The options for timestamp order, or null for log order.</param>
internal sealed class ClusterSource(
    WiberClient client,
    string topic,
    int? partition = null,
    MessageFilter? filter = null,
    ReadConsistency consistency = ReadConsistency.Linearizable,
    TimestampOrder? order = null)
    : IMessageSource
{
    /// <summary>Whether a fetch also returns dead letters that were sent back to a group.</summary>
    internal bool IncludesSentBack { get; init; }

    internal bool ReadsCurrentValues => filter is { Current: true };

    internal TimeProvider Time => client.Time;

    internal TimeSpan PageDuration => client.TransferDuration;

    public Task<FetchAnswer> FetchAsync(FetchStart start, int limit, CancellationToken cancellationToken) =>
        FetchPageAsync(new PageRequest(start, limit), isFollowing: false, cancellationToken);

    public IAsyncEnumerable<Message> ReceiveAsync(FetchStart start, CancellationToken cancellationToken) =>
        client.ReceiveAsync(topic, start, partition, filter, waitsForMajority: false, cancellationToken);

    internal Task<FetchAnswer> FetchPageAsync(PageRequest page, bool isFollowing, CancellationToken cancellationToken) =>
        client.FetchSurelyAsync(
            topic, page with { SentBack = IncludesSentBack ? "true" : "false" }, partition, filter,
            isFollowing ? ReadConsistency.Local : consistency, order, cancellationToken);
}
