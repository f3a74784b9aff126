using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// The id that a message is shown with: its sender's, or one made from its place in the log, which is not stored.
/// </summary>
internal static class MessageId
{
    /// <summary>Bytes that any id fits in.</summary>
    public const int BytesMax = MessageBatchLimits.IdBytesMax;

    /// <summary>
    /// The id in UTF-8. One that has to be made is written into <paramref name="scratch"/>, of <see cref="BytesMax"/> bytes.
    /// </summary>
    public static ReadOnlySpan<byte> Of(in MessageView message, LogIndex index, int position, Span<byte> scratch)
    {
        if (message.Has(MessageFields.Id))
        {
            return message.Id;
        }

        return scratch[..DefaultMessageId.Write(scratch, index.Value, position)];
    }

    /// <summary>The id as a string.</summary>
    public static string ToString(in MessageView message, LogIndex index, int position) =>
        Encoding.UTF8.GetString(Of(message, index, position, stackalloc byte[BytesMax]));
}

/// <summary>A message id in its topic.</summary>
/// <param name="Topic">The topic's number.</param>
/// <param name="Id">The id in UTF-8, never changed.</param>
internal readonly record struct MessageIdKey(int Topic, byte[] Id);

/// <summary>A <see cref="MessageIdKey"/> to look up, still in its message.</summary>
internal readonly ref struct MessageIdSpan(int topic, ReadOnlySpan<byte> id)
{
    public int Topic { get; } = topic;

    public ReadOnlySpan<byte> Id { get; } = id;
}

/// <summary>The position of a message of a known topic, and its <see cref="PayloadChecksum"/>, which is 0 if unknown.</summary>
internal readonly record struct MessagePlace(int Partition, int Checksum, long Offset);

/// <summary>
/// Compares ids by their bytes, so that looking one up needs no copy of it. The hash is seeded per process: ids come from outside
/// and could be chosen to collide. It never leaves the process.
/// </summary>
internal sealed class MessageIdComparer : IEqualityComparer<MessageIdKey>, IAlternateEqualityComparer<MessageIdSpan, MessageIdKey>
{
    public static readonly MessageIdComparer Instance = new();

    public bool Equals(MessageIdKey x, MessageIdKey y) => x.Topic == y.Topic && x.Id.AsSpan().SequenceEqual(y.Id);

    public int GetHashCode(MessageIdKey key) => GetHashCode(new MessageIdSpan(key.Topic, key.Id));

    public bool Equals(MessageIdSpan alternate, MessageIdKey other) =>
        alternate.Topic == other.Topic && alternate.Id.SequenceEqual(other.Id);

    public int GetHashCode(MessageIdSpan alternate)
    {
        var hash = new HashCode();
        hash.Add(alternate.Topic);
        hash.AddBytes(alternate.Id);
        return hash.ToHashCode();
    }

    public MessageIdKey Create(MessageIdSpan alternate) => new(alternate.Topic, alternate.Id.ToArray());
}
