using System.Text;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;
using Wiber.Protocol.Text;
using Wiber.UnitTests.Broker.Reading;

namespace Wiber.UnitTests.Broker.Archiving;

/// <summary>Reads a broker in every way that clients can, and describes the results as text.</summary>
internal static class EveryRead
{
    public static List<string> Of(MessageBroker broker, int seed)
    {
        var random = new Random(seed);
        return [.. broker.ListTopics().SelectMany(topic => Describe(broker, topic, random).Select(line => $"{topic.Name}: {line}"))];
    }

    /// <summary>Reads a topic or one partition from the start, in pages.</summary>
    public static List<StoredMessage> Forward(
        MessageBroker broker, string topic, int? partition = null, int pageSize = 100, ReadFilter? filter = null)
    {
        var read = new TopicRead
        {
            Topic = topic,
            Partition = partition,
            MessagesMax = pageSize,
            BytesMax = 100_000,
            Filter = filter ?? ReadFilter.None,
        };
        var messages = new List<StoredMessage>();
        var page = new TopicReadResult { Status = ReadStatus.Found, IsComplete = false };
        for (int pages = 0; !page.IsComplete; pages++)
        {
            Assert.InRange(pages, 0, 100_000);
            page = broker.Read(read, page.Next);
            messages.AddRange(page.Messages);
        }

        return messages;
    }

    private static IEnumerable<string> Describe(MessageBroker broker, TopicMetadata topic, Random random)
    {
        List<StoredMessage> all = Forward(broker, topic.Name, pageSize: random.Next(1, 50));
        IEnumerable<string> lines = all.Select(message => $"{Text(message)} {message.HybridTime} {message.Term}")
            .Concat(Backward(broker, topic.Name, random.Next(1, 200)))
            .Concat(Forward(broker, topic.Name, filter: new ReadFilter { Text = new TextPattern("77"u8.ToArray()) }).Select(Text));
        foreach (StoredMessage sample in all.Where(_ => random.Next(25) == 0))
        {
            byte[] id = Encoding.UTF8.GetBytes(sample.Place.ToString());
            lines = lines
                .Concat(Forward(broker, topic.Name, filter: new ReadFilter { Id = id }).Select(Text))
                .Append($"time {broker.FindOffsetByTime(topic.Name, sample.Partition, sample.TimestampUs)}")
                .Append(Text(broker.FindMessage(topic.Name, sample.Partition, sample.Offset)!.Value));
        }

        foreach (PartitionMetadata partition in topic.Partitions)
        {
            ReadResult last = broker.ReadLast(topic.Name, partition.Partition, 3, 100_000);
            lines = lines
                .Append($"{partition} {last.FirstOffset} {last.EndOffset} {last.NextOffset}")
                .Concat(last.Messages.Select(Text))
                .Concat(Forward(broker, topic.Name, partition.Partition, random.Next(1, 50)).Select(Text))
                .Concat(Batches(broker, topic.Name, partition, random.Next(1, 20_000)));
        }

        return [.. lines];
    }

    private static IEnumerable<string> Backward(MessageBroker broker, string topic, int pageSize)
    {
        var read = new TopicRead { Topic = topic, MessagesMax = pageSize, BytesMax = 100_000 };
        for (LogPlace? before = LogPlace.End; before is not null;)
        {
            TopicReadResult page = broker.ReadLast(read, before.Value);
            before = page.Before;
            foreach (StoredMessage message in page.Messages.Reverse())
            {
                yield return Text(message);
            }
        }
    }

    private static IEnumerable<string> Batches(MessageBroker broker, string topic, PartitionMetadata partition, int bytesMax)
    {
        for (long offset = 0; offset < partition.EndOffset;)
        {
            using BatchReadResult page = broker.ReadBatches(topic, partition.Partition, offset, bytesMax);
            Assert.True(page.NextOffset > offset, $"no progress at offset {offset}");
            offset = page.NextOffset;
            foreach (StoredBatch batch in page.Batches)
            {
                byte[] head = new byte[batch.HeadBytes];
                batch.WriteHead(head);
                yield return $"batch {Convert.ToHexString(head)} {Convert.ToHexString(batch.Body.Span)}";
            }
        }
    }

    private static string Text(StoredMessage message) => ModelMessage.Describe(message);
}
