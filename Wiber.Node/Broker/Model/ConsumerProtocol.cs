using System.Buffers.Binary;
using System.Text;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// What Kafka's consumers mean by the bytes that they tell each other: a version, then the topics that a member subscribes to, or the
/// partitions that it gets, big-endian. What follows is left alone: newer versions only add to it.
/// </summary>
internal static class ConsumerProtocol
{
    /// <summary>The protocol type of consumers.</summary>
    public const string Type = "consumer";

    /// <summary>The topics in a member's metadata; nothing if it is something else.</summary>
    public static IReadOnlyList<string>? ReadTopics(ReadOnlySpan<byte> metadata)
    {
        var reader = new Reader(metadata);
        var topics = new List<string>();
        reader.ReadInt16();
        for (int left = reader.ReadCount(sizeof(short)); left > 0; left--)
        {
            topics.Add(reader.ReadText());
        }

        return reader.IsDamaged ? null : topics;
    }

    /// <summary>The partitions in a member's assignment; nothing if it is something else.</summary>
    public static IReadOnlyList<(string Topic, int Partition)>? ReadPartitions(ReadOnlySpan<byte> assignment)
    {
        var reader = new Reader(assignment);
        var partitions = new List<(string Topic, int Partition)>();
        reader.ReadInt16();
        for (int topics = reader.ReadCount(sizeof(short) + sizeof(int)); topics > 0; topics--)
        {
            string topic = reader.ReadText();
            for (int left = reader.ReadCount(sizeof(int)); left > 0; left--)
            {
                partitions.Add((topic, reader.ReadInt32()));
            }
        }

        return reader.IsDamaged ? null : partitions;
    }

    /// <summary>Metadata as a Kafka consumer of these topics has it.</summary>
    public static byte[] WriteTopics(IReadOnlyCollection<string> topics)
    {
        var bytes = new List<byte>();
        Add(bytes, (short)0);
        Add(bytes, topics.Count);
        foreach (string topic in topics)
        {
            Add(bytes, topic);
        }

        Add(bytes, -1);
        return [.. bytes];
    }

    /// <summary>An assignment as a Kafka consumer of these partitions has it.</summary>
    public static byte[] WritePartitions(IEnumerable<(string Topic, int Partition)> partitions)
    {
        var bytes = new List<byte>();
        IGrouping<string, int>[] topics = [.. partitions.GroupBy(each => each.Topic, each => each.Partition)];
        Add(bytes, (short)0);
        Add(bytes, topics.Length);
        foreach (IGrouping<string, int> topic in topics)
        {
            Add(bytes, topic.Key);
            Add(bytes, topic.Count());
            foreach (int partition in topic)
            {
                Add(bytes, partition);
            }
        }

        Add(bytes, -1);
        return [.. bytes];
    }

    private static void Add(List<byte> bytes, short value)
    {
        Span<byte> field = stackalloc byte[sizeof(short)];
        BinaryPrimitives.WriteInt16BigEndian(field, value);
        bytes.AddRange(field);
    }

    private static void Add(List<byte> bytes, int value)
    {
        Span<byte> field = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(field, value);
        bytes.AddRange(field);
    }

    private static void Add(List<byte> bytes, string text)
    {
        byte[] encoded = Encoding.UTF8.GetBytes(text);
        Add(bytes, (short)encoded.Length);
        bytes.AddRange(encoded);
    }

    /// <summary>When something is missing or wrong it goes on with zeros and says so at the end.</summary>
    private ref struct Reader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _left = bytes;

        public bool IsDamaged { get; private set; }

        public short ReadInt16() =>
            Take(sizeof(short)) is { IsEmpty: false } field ? BinaryPrimitives.ReadInt16BigEndian(field) : default;

        public int ReadInt32() =>
            Take(sizeof(int)) is { IsEmpty: false } field ? BinaryPrimitives.ReadInt32BigEndian(field) : default;

        public string ReadText() => Encoding.UTF8.GetString(Take(ReadInt16()));

        /// <summary>A number of things that follow, each of so many bytes at least.</summary>
        public int ReadCount(int itemBytesMin)
        {
            int count = ReadInt32();
            if (count >= 0 && (long)count * itemBytesMin <= _left.Length)
            {
                return count;
            }

            IsDamaged = true;
            return 0;
        }

        private ReadOnlySpan<byte> Take(int count)
        {
            if (count < 0 || count > _left.Length)
            {
                IsDamaged = true;
                _left = [];
                return [];
            }

            ReadOnlySpan<byte> taken = _left[..count];
            _left = _left[count..];
            return taken;
        }
    }
}
