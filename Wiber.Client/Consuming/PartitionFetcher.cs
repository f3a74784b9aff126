using System.Threading.Channels;
using Wiber.Client.Reading;

namespace Wiber.Client.Consuming;

/// <summary>Fetches the messages of partitions while they are the consumer's.</summary>
internal sealed class PartitionFetcher(
    WiberClient client, string group, FetchStart firstStart, OwnedPartitions partitions, ChannelWriter<FetchedMessage> fetched,
    StallWatch stalls)
{
    private const int FetchLimit = 500;

    /// <summary>Fetches from a partition until it ends. An error that does not pass ends the whole consumer.</summary>
    public async Task FetchAsync(OwnedPartition owned)
    {
        FetchStart start = owned.Start is { } place ? FetchStart.At(place) : firstStart;
        TimeSpan wait = TimeSpan.Zero;

        // A node that is behind names an end that the group is past already; it must not lead back there.
        long next = owned.Start ?? 0;
        (string topic, int partition) = (owned.Partition.Topic, owned.Partition.Partition);
        PooledRead? pooled = client.PoolRead(topic, partition);
        try
        {
            await using var pages = new PageReader(
                (page, token) => client.FetchPageAsync(
                    topic, page with { Group = group }, partition, consistency: ReadConsistency.Local, cancellationToken: token),
                client.TransferDuration,
                FetchLimit,
                readers: Math.Max(1, partitions.Count),
                client.Time,
                owned.Stop.Token)
            {
                Pooled = pooled,
            };
            await owned.Before.WaitAsync(owned.Stop.Token).ConfigureAwait(false);
            while (true)
            {
                long sentAt = client.Time.GetTimestamp();
                try
                {
                    FetchAnswer answer = await pages.FetchAsync(start, wait).ConfigureAwait(false);
                    if (answer.GetPosition().TopicNumber is { } number && number != owned.Id.TopicNumber)
                    {
                        // The topic was recreated, which the next heartbeat reports, or the node lags.
                        await BackOffAsync(sentAt, "the node has another topic of that name").ConfigureAwait(false);
                        continue;
                    }

                    stalls.Clear(owned);
                    pages.Prefetch(FetchStart.At(Math.Max(next, answer.NextOffset)).InHistory(answer.History));
                    Message[] messages = [.. answer.Messages.Where(message => message.Offset >= next).Select(DeadLetter.RestoreId)];
                    lock (partitions.Gate)
                    {
                        owned.Begin(
                            answer.Messages.Count > 0 ? answer.Messages[0].Offset : answer.NextOffset, firstStart == FetchStart.Earliest);
                        if (messages.Length > 0)
                        {
                            owned.NoteFetching(messages[^1].Offset);
                        }
                    }

                    foreach (Message message in messages)
                    {
                        if (owned.Window is { } window)
                        {
                            await window.WaitForRoomAsync(owned.Stop.Token).ConfigureAwait(false);
                        }

                        message.Origin = owned.Origin;
                        await fetched.WriteAsync(new FetchedMessage(owned, message), owned.Stop.Token).ConfigureAwait(false);
                        next = message.Offset + 1;
                    }

                    // Which place the first answer begins at is fixed by it, so that a retry cannot pass over anything.
                    next = Math.Max(next, answer.NextOffset);
                    lock (partitions.Gate)
                    {
                        owned.NoteFetched(next);
                    }

                    start = FetchStart.At(next).InHistory(answer.History);
                    wait = RequestLimits.WaitMax;
                }
                catch (WiberApiException error) when (error.IsTransient || GroupErrors.IsNotThereYet(error))
                {
                    await BackOffAsync(sentAt, error.Message).ConfigureAwait(false);
                }
            }
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownPosition)
        {
            // The cluster was restored or recreated. The next assignment has the group's offset.
            partitions.Drop(each => each == owned);
        }
        catch (Exception error) when (error is OperationCanceledException or ChannelClosedException)
        {
            // The partition is not this consumer's any more.
        }
        catch (Exception error)
        {
            fetched.TryComplete(error);
            return;
        }

        stalls.Clear(owned);

        Task BackOffAsync(long sentAt, string cause)
        {
            stalls.NoteFailure(owned, Math.Max(sentAt, pooled?.IdleUntil ?? 0), $"fetch from {topic}/{partition}", cause);
            return Task.Delay(RequestLimits.RetryPause, client.Time, owned.Stop.Token);
        }
    }
}

/// <summary>A message that was fetched and waits to be handed out.</summary>
internal readonly record struct FetchedMessage(OwnedPartition Owner, Message Message)
{
    /// <summary>
    /// Whether a group is to have it; not if another one gave it up, and it was sent back to that: this one had it before.
    /// </summary>
    public static bool IsFor(Message message, string group) =>
        message.FindHeader(DeadLetterHeaders.SentBackTo) is not { } addressee
        || addressee == group
        || (message.FindHeader(DeadLetterHeaders.SentBackTopic) is { } topic && topic != message.Topic);

    public bool IsFor(string group) => IsFor(Message, group);
}
