using Wiber.Node.Background.Legacy;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// The places of the messages that wait for their time, in the order in which they are due: 24 bytes for each, whatever is in it. Every
/// node reads them as they come, so that a new leader has them already.
/// </summary>
internal sealed class DelaySchedule(MessageBroker broker, DelayTally? tally = null)
{
    private const int PageMessagesMax = 1_000;
    private const int PageBytesMax = 4 * 1024 * 1024;
    private const int NoTarget = -1;

    /// <summary>Places of messages that are gone may be as many as the others, and so many more.</summary>
    private const int GoneMax = 10_000;

    /// <summary>Each element is the number of the target topic.</summary>
    private readonly PriorityQueue<int, (long DueUs, long Offset)> _places = new();

    /// <summary>Messages of deleted topics. They have their own queue, so that millions of them do not hold up other deliveries.</summary>
    private readonly PriorityQueue<int, (long DueUs, long Offset)> _orphans = new();
    private readonly PriorityQueue<DuePlace, long> _retries = new();
    private readonly HashSet<int> _targets = [];
    private ulong _deletionMark;
    private int? _topicNumber;
    private long _nextOffset;

    public ShortDelayedIds ShortIds { get; } = new(broker);

    /// <summary>The offsets of messages whose id belonged to another payload at their last delivery.</summary>
    public HashSet<long> Displaced { get; } = [];

    /// <summary>When the next one is due, microseconds since 1970; nothing if none waits.</summary>
    public long? NextDueUs => _places.TryPeek(out _, out (long DueUs, long) first) ? first.DueUs : null;

    public bool HasOrphans => _orphans.Count > 0;

    /// <summary>Takes in what came since the last time.</summary>
    public void TakeIn()
    {
        TopicMetadata? topic = broker.FindTopic(PlannedDelivery.WaitingTopic);
        if (topic?.Number != _topicNumber)
        {
            (_topicNumber, _nextOffset) = (topic?.Number, 0);
            _places.Clear();
            _orphans.Clear();
            _retries.Clear();
            tally?.Clear();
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
                    Add(stored, planned);
                    ShortIds.NoteCopy(stored, planned.Id);
                }
            }

            if (page.NextOffset <= _nextOffset)
            {
                break;
            }

            _nextOffset = page.NextOffset;
            tally?.NoteCounted(topic.Number, _nextOffset);
        }

        FindOrphans();
        if (_places.Count + _orphans.Count > (2 * partition.MessageCount) + GoneMax)
        {
            RemoveGone(_places, topic);
            RemoveGone(_orphans, topic);
        }
    }

    /// <summary>Adds a place, or gives one back that could not be delivered.</summary>
    public void Put(DuePlace place) => _places.Enqueue(place.Target, (place.Due.Us, place.Offset));

    /// <summary>Sets a message aside until a retry. It was due once, so calendar time no longer applies to it.</summary>
    public void RetryAt(DuePlace place, ElapsedTime time) => _retries.Enqueue(place with { Due = default }, time.Us);

    public void ReleaseRetries(ElapsedTime now)
    {
        while (_retries.TryPeek(out _, out long timeUs) && timeUs <= now.Us)
        {
            Put(_retries.Dequeue());
        }
    }

    /// <summary>Takes the next one that is due, if there is one. The message may be gone.</summary>
    public bool TryTakeDue(CalendarTime now, out DuePlace place)
    {
        bool isDue = _places.TryPeek(out int target, out (long DueUs, long Offset) first) && first.DueUs <= now.Us;
        place = isDue ? new DuePlace(first.Offset, new CalendarTime(first.DueUs), target) : default;
        return isDue && _places.TryDequeue(out _, out _);
    }

    /// <summary>Takes the next waiting messages whose topic was deleted.</summary>
    public List<DuePlace> TakeOrphans()
    {
        List<DuePlace> taken = [];
        TopicMetadata? topic = broker.FindTopic(PlannedDelivery.WaitingTopic);
        while (taken.Count < PageMessagesMax && _orphans.TryDequeue(out _, out (long, long Offset) first))
        {
            if (topic is not null && topic.Number == _topicNumber && IsWaiting(topic, first.Offset))
            {
                taken.Add(new DuePlace(first.Offset, Due: default, NoTarget));
            }
        }

        return taken;
    }

    private void Add(StoredMessage stored, PlannedDelivery planned)
    {
        if (broker.FindTarget(stored, planned) is { } target)
        {
            _targets.Add(target);
            tally?.Add(planned, stored);
            Put(new DuePlace(stored.Offset, default(CalendarTime) + (planned.Time - DateTimeOffset.UnixEpoch), target));
        }
        else
        {
            _orphans.Enqueue(NoTarget, (0, stored.Offset));
        }
    }

    private void FindOrphans()
    {
        (ulong before, _deletionMark) = (_deletionMark, broker.TopicDeletionMark);
        if (before == _deletionMark || _targets.RemoveWhere(target => broker.FindTopicName(target) is null) == 0)
        {
            return;
        }

        ReleaseRetries(new ElapsedTime(long.MaxValue));
        (int Target, (long, long Offset) Place)[] all = [.. _places.UnorderedItems];
        _places.Clear();
        _places.EnqueueRange(all.Where(each => _targets.Contains(each.Target)));
        _orphans.EnqueueRange(all.Where(each => !_targets.Contains(each.Target)).Select(each => (NoTarget, (0L, each.Place.Offset))));
    }

    private bool IsWaiting(TopicMetadata topic, long offset) =>
        offset >= topic.Partitions[0].FirstOffset && !broker.IsDeleted(topic.Name, topic.Number, 0, offset);

    private void RemoveGone(PriorityQueue<int, (long DueUs, long Offset)> queue, TopicMetadata topic)
    {
        (int, (long, long))[] left = [.. queue.UnorderedItems.Where(each => IsWaiting(topic, each.Priority.Offset))];
        queue.Clear();
        queue.EnqueueRange(left);
    }
}

/// <summary>Where a message waits, and for when.</summary>
/// <param name="Offset">Its offset in the topic of those that wait.</param>
/// <param name="Due">When it is due.</param>
/// <param name="Target">The number of the topic that it is for.</param>
internal readonly record struct DuePlace(long Offset, CalendarTime Due, int Target);
