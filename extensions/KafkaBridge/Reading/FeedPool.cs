using Confluent.Kafka;
using Wiber.Client.Api;

namespace Wiber.Kafka.Reading;

/// <summary>
/// Keeps the feeds of readers between their requests, for who goes on where the last answer ended: nothing is fetched twice, and what comes
/// next is there already.
/// </summary>
internal sealed class FeedPool : IDisposable
{
    /// <summary>Each has threads and connections of its own. With so many, who begins elsewhere takes the place of an idle reader.</summary>
    private const int ConsumersKept = 3;

    /// <summary>Readers who are at different places of the same partition at the same time.</summary>
    private const int ConsumersMax = 32;

    /// <summary>After a longer pause the cluster may have been restored, which would make the read-ahead of a feed stale.</summary>
    private const long ReuseMsMax = 5_000;

    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private readonly KafkaConnection _kafka;
    private readonly Lock _gate = new();
    private readonly List<FeedConsumer> _consumers = [];
    private readonly List<(PartitionFeed Feed, long Since)> _idle = [];
    private readonly Timer _sweep;

    public FeedPool(KafkaConnection kafka)
    {
        _kafka = kafka;
        _sweep = new Timer(_ => RemoveIdle(IdleMax), null, IdleMax, IdleMax);
    }

    /// <summary>The messages of a partition from an offset on, for one reader until it gives them back.</summary>
    /// <exception cref="BridgeProblem">Too many read from the partition.</exception>
    public PartitionFeed Rent(TopicPartition partition, long offset)
    {
        lock (_gate)
        {
            long oldest = Environment.TickCount64 - ReuseMsMax;
            int found = _idle.FindIndex(
                each => each.Feed.Partition == partition && each.Feed.Next == offset && each.Since >= oldest);
            return found >= 0 ? TakeIdle(found) : FindConsumer(partition).Add(partition, offset);
        }
    }

    public void Return(PartitionFeed feed)
    {
        feed.Rest();
        lock (_gate)
        {
            if (feed.Fault is null)
            {
                _idle.Add((feed, Environment.TickCount64));
            }
            else
            {
                feed.Consumer.Remove(feed);
            }
        }
    }

    public void Dispose()
    {
        _sweep.Dispose();
        RemoveIdle(TimeSpan.MinValue);
    }

    private PartitionFeed TakeIdle(int position)
    {
        PartitionFeed feed = _idle[position].Feed;
        _idle.RemoveAt(position);
        return feed;
    }

    /// <summary>One that does not have the partition, or not any more.</summary>
    private FeedConsumer FindConsumer(TopicPartition partition)
    {
        if (_consumers.Find(each => !each.Has(partition)) is { } free)
        {
            return free;
        }

        int oldest = _consumers.Count < ConsumersKept ? -1 : _idle.FindIndex(each => each.Feed.Partition == partition);
        if (oldest >= 0)
        {
            PartitionFeed feed = TakeIdle(oldest);
            feed.Consumer.Remove(feed);
            return feed.Consumer;
        }

        if (_consumers.Count == ConsumersMax)
        {
            throw new BridgeProblem(
                StatusCodes.Status503ServiceUnavailable,
                WiberErrorCodes.Overloaded,
                "too many readers are reading different offsets of "
                + $"{partition.Topic}[{partition.Partition.Value}] at once (limit: {ConsumersMax}); retry later");
        }

        _consumers.Add(new FeedConsumer(_kafka));
        return _consumers[^1];
    }

    private void RemoveIdle(TimeSpan idleMax)
    {
        FeedConsumer[] free;
        lock (_gate)
        {
            foreach ((PartitionFeed feed, _) in _idle.Where(each => IsOver(each.Since)).ToArray())
            {
                feed.Consumer.Remove(feed);
            }

            _idle.RemoveAll(each => IsOver(each.Since));
            free = [.. _consumers.Where(each => each.IsFree)];
            _consumers.RemoveAll(free.Contains);
        }

        foreach (FeedConsumer consumer in free)
        {
            consumer.Dispose();
        }

        bool IsOver(long since) => Environment.TickCount64 - since > idleMax.TotalMilliseconds;
    }
}
