using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Sets the policy of a queue, and creates the queue if it is missing. A group without members keeps its offsets and becomes a queue.
/// <code>
/// text group, the policy, u8 start, and with topics: i32 count, and for each i32 length and its command
/// </code>
/// </summary>
internal sealed record DeclareQueue(string Group, StoredPolicy Policy, QueueStart Start = QueueStart.Earliest) : GroupCommand(Group)
{
    /// <summary>The number of <see cref="QueueTopics"/>.</summary>
    private const int TopicsMax = 4;

    /// <summary>The topics to create or alter first. If one of them or the queue is rejected, the entry changes nothing.</summary>
    public IReadOnlyList<TopicConfigCommand> Topics { get; init; } = [];

    public override bool IsValid =>
        base.IsValid && Policy.IsValid && Enum.IsDefined(Start)
        && Topics.All(topic => topic.IsValid && new QueueTopics(Policy.Topic).Contains(topic.Name))
        && Topics.DistinctBy(topic => topic.Name).Count() == Topics.Count;

    public override CommandInfo Info => new(
        Topics.Count == 0 ? BrokerCommandType.DeclareQueue : BrokerCommandType.DeclareWithTopics,
        ClusterFeature.Baseline,
        ClientAction.ManageGroup,
        RunsOnFullDisk: true);

    public static DeclareQueue Read(ref FieldReader reader) =>
        new(reader.ReadText(), StoredPolicy.Read(ref reader), (QueueStart)reader.ReadByte());

    public static DeclareQueue? ReadWithTopics(ref FieldReader reader)
    {
        DeclareQueue declare = Read(ref reader);
        var topics = new TopicConfigCommand[reader.ReadCount(TopicsMax, itemBytesMin: TopicConfig.Bytes)];
        for (int i = 0; i < topics.Length; i++)
        {
            // The type is checked first, so that nested declarations cannot exhaust the stack.
            byte[] body = reader.ReadBytes();
            if (body is not [_, (byte)BrokerCommandType.CreateTopic or (byte)BrokerCommandType.AlterTopic, ..]
                || !TryDecode(body, out BrokerCommand? topic))
            {
                return null;
            }

            topics[i] = (TopicConfigCommand)topic;
        }

        return topics.Length == 0 ? null : declare with { Topics = topics };
    }

    private protected override void WriteRest(ref FieldWriter writer)
    {
        Policy.Write(ref writer);
        writer.Write((byte)Start);
        if (Topics.Count > 0)
        {
            writer.Write(Topics.Count);
            foreach (TopicConfigCommand topic in Topics)
            {
                writer.Write(topic.Encode());
            }
        }
    }
}

/// <summary>Where a declared queue starts in partitions without an offset. The numbers are in the log: never change one.</summary>
internal enum QueueStart : byte
{
    Earliest = 0,

    /// <summary>The earlier messages count as finished, so the topic's retention applies to them.</summary>
    Latest = 1,

    /// <summary>The earlier messages stay until another group has finished them; see <see cref="CommittedOffset.StartOffset"/>.</summary>
    LatestKeepingEarlier = 2,
}
