using System.Buffers.Binary;
using Wiber.Node.Clock;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Removes the Kafka producers and the transactional ids that were last used before a timestamp. The leader decides, because the
/// log cannot tell idle time from a gap in time. Requires <see cref="ClusterFeature.ProducerExpiry"/>.
/// <code>
/// i64 timestamp for producers, i64 timestamp for transactional ids
/// </code>
/// </summary>
internal sealed record ExpireProducers(long ProducersUs, long IdsUs) : BrokerCommand
{
    private protected override BrokerCommandType Type => BrokerCommandType.ExpireProducers;

    private protected override int FieldBytes => 2 * sizeof(long);

    public static ExpireProducers? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        var command = new ExpireProducers(reader.ReadInt64(), reader.ReadInt64());
        return reader.IsWhole ? command : null;
    }

    private protected override void WriteFields(Span<byte> target)
    {
        BinaryPrimitives.WriteInt64LittleEndian(target, ProducersUs);
        BinaryPrimitives.WriteInt64LittleEndian(target[sizeof(long)..], IdsUs);
    }
}
