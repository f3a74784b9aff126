using Wiber.Client.Api;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Jobs.Legacy;
using TopicDescription = Wiber.Node.Broker.Topics.TopicDescription;

namespace Wiber.Node.Jobs.Delays;

/// <summary>
/// The places of the messages that wait for their time, in the order in which they are due: 24 bytes for each, whatever is in it. Every
/// node reads them as they come, so that a new leader has them already.
/// </summary>
internal sealed class DelaySchedule(MessageBroker broker)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 4 * 1024 * 1024;

    /// <summary>Places of messages that are gone may be as many as the others, and so many more.</summary>
    private const int GoneMax = 10_000;

    private readonly PriorityQueue<long, (long DueUs, long Offset)> _places = new();
    private int? _topicNumber;
    private long _nextOffset;

    public ShortDelayedIds ShortIds { get; } = new(broker);

    /// <summary>When the next one is due, microseconds since 1970; nothing if none waits.</summary>
    public long? NextDueUs => _places.TryPeek(out _, out (long DueUs, long) first) ? first.DueUs : null;

    /// <summary>Takes in what came since the last time.</summary>
    public void TakeIn()
    {
        TopicDescription? topic = broker.FindTopic(PlannedDelivery.WaitingTopic);
        if (topic?.Number != _topicNumber)
        {
            (_topicNumber, _nextOffset) = (topic?.Number, 0);
            _places.Clear();
        }

        if (topic?.Partitions[0] is not { } partition)
        {
            return;
        }

        while (_nextOffset < partition.EndOffset)
        {
            ReadResult page = broker.Read(topic.Name, 0, _nextOffset, PageMessagesMax, PageBytesMax);
            foreach (StoredMessage stored in page.Messages)
            {
                if (PlannedDelivery.Find(stored.Open().Headers.ToArray(), out _) is { } planned)
                {
                    long dueUs = (planned.Time.UtcTicks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMicrosecond;
                    Put(new DuePlace(stored.Offset, dueUs));
                    ShortIds.NoteCopy(stored, planned.Id);
                }
            }

            if (page.NextOffset <= _nextOffset)
            {
                break;
            }

            _nextOffset = page.NextOffset;
        }

        if (_places.Count > (2 * partition.MessageCount) + GoneMax)
        {
            RemoveGone(topic.Number, partition.FirstOffset);
        }
    }

    /// <summary>Adds a place, or gives one back that could not be delivered.</summary>
    public void Put(DuePlace place) => _places.Enqueue(place.Offset, (place.DueUs, place.Offset));

    /// <summary>Takes the next one that is due, if there is one. The message may be gone.</summary>
    public bool TryTakeDue(long nowUs, out DuePlace place)
    {
        bool isDue = _places.TryPeek(out _, out (long DueUs, long Offset) first) && first.DueUs <= nowUs;
        place = isDue ? new DuePlace(first.Offset, first.DueUs) : default;
        return isDue && _places.TryDequeue(out _, out _);
    }

    private void RemoveGone(int topicNumber, long firstOffset)
    {
        (long, (long, long Offset))[] left =
        [
            .. _places.UnorderedItems.Where(each =>
                each.Element >= firstOffset && !broker.IsDeleted(PlannedDelivery.WaitingTopic, topicNumber, 0, each.Element)),
        ];
        _places.Clear();
        _places.EnqueueRange(left);
    }
}

/// <summary>Where a message waits, and for when.</summary>
/// <param name="Offset">Its offset in the topic of those that wait.</param>
/// <param name="DueUs">When it is due, microseconds since 1970.</param>
internal readonly record struct DuePlace(long Offset, long DueUs);
