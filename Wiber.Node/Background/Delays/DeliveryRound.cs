using System.Security.Cryptography;
using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Background.Delays;

/// <summary>
/// Messages that are due, encoded for the partitions that they go to. Each has an id there, its sender's or one that no other message has:
/// delivered a second time, it is a duplicate.
/// </summary>
internal sealed class DeliveryRound(MessageBroker broker, DelaySchedule schedule)
{
    private const int MessagesMax = 1_000;
    private const int BytesMax = 4 * 1024 * 1024;

    /// <summary>To find one message costs about as much as to read so many around it, and the next one is often near.</summary>
    private const int PageMessagesMax = 256;
    private const int PageBytesMax = 64 * 1024;

    private readonly Dictionary<(string Topic, int Partition), DeliveryPart> _parts = [];
    private readonly Dictionary<string, TopicMetadata?> _topics = [];
    private readonly KeyRouter _keys = new(broker);
    private readonly KeyRules _keyRules = new(broker);
    private ReadResult? _page;
    private long _pageFrom;
    private int _count;
    private int _bytes;

    /// <summary>Whether it has as much as goes together.</summary>
    public bool IsFull => _count >= MessagesMax || _bytes >= BytesMax;

    /// <summary>The messages, by partition.</summary>
    public IReadOnlyCollection<DeliveryPart> Parts => _parts.Values;

    /// <summary>Messages whose topic was deleted: it would have taken them along.</summary>
    public List<DuePlace> Homeless { get; } = [];

    /// <summary>Messages that are larger than their topic takes by now.</summary>
    public List<DuePlace> TooLarge { get; } = [];

    /// <summary>Messages without a key whose topic has become compacted. In a batch they would get the others rejected too.</summary>
    public List<DuePlace> Keyless { get; } = [];

    /// <summary>Messages whose keys cannot be followed until their topic is indexed, or a transaction ends.</summary>
    public List<DuePlace> Blocked { get; } = [];

    /// <summary>Adds a message, unless it was delivered or cancelled before.</summary>
    public void Add(DuePlace place)
    {
        bool isDisplaced = schedule.Displaced.Remove(place.Offset);
        if (Find(place.Offset) is not { } stored)
        {
            return;
        }

        MessageView message = stored.Open();
        List<MessageHeader> headers = [.. message.Headers.ToArray()];
        if (PlannedDelivery.Find(headers, out int senderHeaders) is not { } planned)
        {
            return;
        }

        _count++;
        _bytes += stored.Bytes;
        if (broker.HasLostTarget(stored, planned) || FindTopic(planned.Topic) is not { } topic)
        {
            Homeless.Add(place);
            return;
        }

        if (topic.Config.Compaction is not null && !message.Has(MessageFields.Key))
        {
            Keyless.Add(place);
            return;
        }

        if (_keyRules.FindObstacle(topic.Name, message) is not null)
        {
            Blocked.Add(place);
            return;
        }

        headers.RemoveRange(senderHeaders, headers.Count - senderHeaders);
        string id = planned.Id ?? schedule.ShortIds.Choose(stored, message, topic.Name, senderHeaders);
        if (isDisplaced)
        {
            headers.Add(new MessageHeader(PlannedDeliveryHeaders.Id, id));
            id = DeriveId(id, message);
        }

        DeliveryPart part = FindPart(topic, planned.Partition, message, place.Offset);
        bool isAdded = message.Payload.Length <= topic.Config.MessageBytesMax
            && part.Batch.TryAdd(StoredContent.With(message, id, headers.ToArray()), out _);
        (isAdded ? part.Places : TooLarge).Add(place);
    }

    /// <summary>Equal messages get the same id, so a repeated publish or delivery is still a duplicate.</summary>
    private static string DeriveId(string id, in MessageView message)
    {
        uint checksum = unchecked((uint)PayloadChecksum.OfContent(message.Payload, message.IsPayloadNull));
        return $"conflict-{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 12)}-{checksum:x8}";
    }

    private StoredMessage? Find(long offset)
    {
        if (_page is null || offset < _pageFrom || offset >= _page.NextOffset)
        {
            _page = broker.Read(PlannedDelivery.WaitingTopic, 0, offset, PageMessagesMax, PageBytesMax);
            _pageFrom = offset;
        }

        // A default message has no entry.
        StoredMessage found = _page.Messages.FirstOrDefault(each => each.Offset == offset);
        return found.Entry is null ? null : found;
    }

    private TopicMetadata? FindTopic(string name)
    {
        if (!_topics.TryGetValue(name, out TopicMetadata? topic))
        {
            topic = broker.FindTopic(name);
            _topics.Add(name, topic);
        }

        return topic;
    }

    private DeliveryPart FindPart(TopicMetadata topic, int? chosen, in MessageView message, long offset)
    {
        int partitions = topic.Partitions.Count;
        int partition = chosen ?? (message.Has(MessageFields.Key)
            ? _keys.Choose(topic.Name, topic.Config, message.Key)
            : (int)(offset % partitions));
        if (!_parts.TryGetValue((topic.Name, partition), out DeliveryPart? part))
        {
            part = new DeliveryPart(topic);
            part.Batch.Begin(topic.Name, partition, chosenOutOf: chosen is null ? partitions : 0);
            _parts.Add((topic.Name, partition), part);
        }

        return part;
    }
}

/// <summary>Messages that are due for one partition.</summary>
internal sealed class DeliveryPart(TopicMetadata topic)
{
    public MessageBatchWriter Batch { get; } = new();

    /// <summary>Where they waited.</summary>
    public List<DuePlace> Places { get; } = [];

    public WritePart Seal() => new(topic, new EncodedBatch(Proposal.Of(EntryKind.Messages, Batch.Body.Span), LargestPayloadBytes: 0));
}
