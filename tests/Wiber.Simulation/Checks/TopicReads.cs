using Wiber.Node.Broker.Reading;
using Wiber.Node.Broker.StateMachine;

namespace Wiber.Simulation.Checks;

/// <summary>Checks that reads of a whole topic, in both directions, return the messages of its partitions in log order.</summary>
internal static class TopicReads
{
    private const int PageMessages = 150;

    public static void Compare(string node, MessageBroker broker, string topic, IEnumerable<StoredMessage> messages)
    {
        (LogPlace, long)[] expected = [.. messages.OrderBy(each => (each.Entry.Index, each.Position)).Select(Identify)];
        var read = new TopicRead { Topic = topic, MessagesMax = PageMessages, BytesMax = 1024 * 1024 };
        Check.That(
            ReadForward(broker, read).Select(Identify).SequenceEqual(expected),
            $"{node}: a read of topic {topic} differs from the reads of its partitions");
        Check.That(
            ReadBackward(broker, read).Select(Identify).SequenceEqual(expected),
            $"{node}: a backward read of topic {topic} differs from the reads of its partitions");
    }

    private static (LogPlace Place, long Offset) Identify(StoredMessage message) => (message.Place, message.Offset);

    private static List<StoredMessage> ReadForward(MessageBroker broker, TopicRead read)
    {
        TopicReadResult page = broker.Read(read, TopicCursor.Start);
        List<StoredMessage> messages = [.. page.Messages];
        while (page is { IsComplete: false, Messages.Count: > 0 })
        {
            page = broker.Read(read, page.Next);
            messages.AddRange(page.Messages);
        }

        return messages;
    }

    private static List<StoredMessage> ReadBackward(MessageBroker broker, TopicRead read)
    {
        TopicReadResult page = broker.ReadLast(read, LogPlace.End);
        List<StoredMessage> messages = [.. page.Messages];
        while (page is { Before: { } before, Messages.Count: > 0 })
        {
            page = broker.ReadLast(read, before);
            messages.InsertRange(0, page.Messages);
        }

        return messages;
    }
}
