using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Adds the next chunk of an <see cref="UnindexedTail"/> to the key index. The leader reads the messages, so applying reads neither
/// the log nor the archive.
/// <code>
/// i32 topic, i32 partition, i64 from, i64 to, i32 count; per message: u128 key hash or mark, i64 offset, i32 bytes
/// </code>
/// </summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Partition">The partition.</param>
/// <param name="From">The start of the tail. The command has no effect if the tail starts elsewhere.</param>
/// <param name="To">The end of the chunk.</param>
/// <param name="Messages">The readable messages of the chunk, in ascending order.</param>
internal sealed record IndexKeys(int Topic, int Partition, long From, long To, IReadOnlyList<(KeyHash Key, KeyPlace Place)> Messages)
    : BrokerCommand
{
    /// <summary>Applying takes about as long as for a batch of this many messages.</summary>
    public const int MessagesMax = 2_048;

    /// <summary>Replaces the hash of a message without a key, which stays indefinitely.</summary>
    public const ulong KeylessMark = 0;

    /// <summary>Replaces the hash of a dead letter that was sent back. It is an old value, so it must not supersede a newer one.</summary>
    public const ulong SupersededMark = 1;

    private const int MessageBytes = 28;

    public override bool IsValid => this is { Topic: >= 0, Partition: >= 0, From: >= 0, Messages.Count: <= MessagesMax }
        && From < To
        && Messages.Index().All(each => each.Item.Place.Bytes > int.MinValue
            && each.Item.Place.Offset < To
            && each.Item.Place.Offset > (each.Index == 0 ? From - 1 : Messages[each.Index - 1].Place.Offset));

    public override CommandInfo Info =>
        new(BrokerCommandType.IndexKeys, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public static IndexKeys Read(ref FieldReader reader)
    {
        (int topic, int partition, long from, long to) = (reader.ReadInt32(), reader.ReadInt32(), reader.ReadInt64(), reader.ReadInt64());
        var messages = new (KeyHash, KeyPlace)[reader.ReadCount(MessagesMax, MessageBytes)];
        for (int i = 0; i < messages.Length; i++)
        {
            messages[i] = (
                new KeyHash(topic, unchecked((ulong)reader.ReadInt64()), unchecked((ulong)reader.ReadInt64())),
                new KeyPlace(partition, reader.ReadInt64(), reader.ReadInt32()));
        }

        return new IndexKeys(topic, partition, from, to, messages);
    }

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Topic);
        writer.Write(Partition);
        writer.Write(From);
        writer.Write(To);
        writer.Write(Messages.Count);
        foreach ((KeyHash key, KeyPlace place) in Messages)
        {
            writer.Write(unchecked((long)key.High));
            writer.Write(unchecked((long)key.Low));
            writer.Write(place.Offset);
            writer.Write(place.Bytes);
        }
    }
}
