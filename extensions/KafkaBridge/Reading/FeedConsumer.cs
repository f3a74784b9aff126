using System.Collections.Concurrent;
using Confluent.Kafka;

namespace Wiber.Kafka.Reading;

/// <summary>
/// A consumer of Kafka that fetches from any number of partitions, each for a <see cref="PartitionFeed"/>. Partitions come and go on the
/// thread that polls, between two messages: so none that was fetched for one reader comes to the next, who begins elsewhere.
/// </summary>
internal sealed class FeedConsumer : IDisposable
{
    /// <summary>A reader who begins waits for this at most, while nothing comes for others.</summary>
    private static readonly TimeSpan PollTime = TimeSpan.FromMilliseconds(20);

    private readonly IConsumer<byte[], byte[]> _consumer;

    /// <summary>The feeds that are wanted; those that the consumer has are the polling thread's.</summary>
    private readonly ConcurrentDictionary<TopicPartition, PartitionFeed> _feeds = new();
    private readonly ConcurrentQueue<TopicPartition> _changed = new();
    private readonly Thread _polling;
    private volatile bool _isEnding;

    public FeedConsumer(KafkaConnection kafka)
    {
        Transfers = new TransferWatch(kafka.Transfers);
        var settings = new Dictionary<string, string>
        {
            // The client asks for a name; partitions that are assigned by hand have no group.
            ["group.id"] = "wiber-reader",
            ["enable.auto.commit"] = "false",
            ["enable.auto.offset.store"] = "false",
            ["enable.partition.eof"] = "true",
            ["auto.offset.reset"] = "earliest",
            ["allow.auto.create.topics"] = "false",
            ["queued.max.messages.kbytes"] = "16384",

            // Where nothing is, the broker says so after this time.
            ["fetch.wait.max.ms"] = "100",
        };
        _consumer = kafka.CreateWatchedConsumer(settings, Transfers).Build();
        _polling = new Thread(Poll) { IsBackground = true, Name = "Kafka messages" };
        _polling.Start();
    }

    /// <summary>The fetches of this consumer.</summary>
    public TransferWatch Transfers { get; }

    /// <summary>Whether nobody reads from it.</summary>
    public bool IsFree => _feeds.IsEmpty;

    /// <summary>Whether it fetches from a partition, and so cannot for another reader.</summary>
    public bool Has(TopicPartition partition) => _feeds.ContainsKey(partition);

    /// <summary>Begins to fetch from a partition that it does not have.</summary>
    public PartitionFeed Add(TopicPartition partition, long offset)
    {
        var feed = new PartitionFeed(this, partition, offset);
        _feeds[partition] = feed;
        _changed.Enqueue(partition);
        return feed;
    }

    /// <summary>Fetches no more from a partition.</summary>
    public void Remove(PartitionFeed feed)
    {
        _feeds.TryRemove(feed.Partition, out _);
        _changed.Enqueue(feed.Partition);
    }

    /// <summary>Where a partition ends, as far as the last answer of its broker told; less than 0 if there was none.</summary>
    public long FindEnd(PartitionFeed feed) => _consumer.GetWatermarkOffsets(feed.Partition).High.Value;

    public void Pause(PartitionFeed feed) => _consumer.Pause([feed.Partition]);

    public void Resume(PartitionFeed feed) => _consumer.Resume([feed.Partition]);

    public void Dispose()
    {
        _isEnding = true;
        _polling.Join();
        _consumer.Dispose();
    }

    private void Poll()
    {
        var assigned = new Dictionary<TopicPartition, PartitionFeed>();
        while (!_isEnding)
        {
            try
            {
                while (_changed.TryDequeue(out TopicPartition? partition))
                {
                    Assign(partition, assigned);
                }

                if (_consumer.Consume(PollTime) is { } record && assigned.TryGetValue(record.TopicPartition, out PartitionFeed? feed))
                {
                    feed.Add(record);
                }
            }
            catch (KafkaException error) when (error.Error.Code == ErrorCode.GroupAuthorizationFailed)
            {
                // Who may read a topic need not be allowed to use the group that is not used.
            }
            catch (KafkaException error)
            {
                foreach (PartitionFeed feed in assigned.Values.Where(each => IsOf(error, each)))
                {
                    feed.Fail(error.Error);
                }
            }
        }
    }

    /// <summary>Lets the consumer have a partition for who wants it now, from where that one begins.</summary>
    private void Assign(TopicPartition partition, Dictionary<TopicPartition, PartitionFeed> assigned)
    {
        PartitionFeed? wanted = _feeds.GetValueOrDefault(partition);
        if (assigned.Remove(partition, out PartitionFeed? before))
        {
            if (before == wanted)
            {
                assigned[partition] = before;
                return;
            }

            // A partition that was halted would stay so for the next reader.
            _consumer.Resume([partition]);
            _consumer.IncrementalUnassign([partition]);
        }

        if (wanted is not null)
        {
            assigned[partition] = wanted;
            _consumer.IncrementalAssign([new TopicPartitionOffset(partition, wanted.Next)]);
        }
    }

    /// <summary>An error that names no partition is one of all.</summary>
    private static bool IsOf(KafkaException error, PartitionFeed feed) =>
        (error as ConsumeException)?.ConsumerRecord?.TopicPartition is not { Topic: not null } partition || partition == feed.Partition;
}
