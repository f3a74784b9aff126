using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Limits the jobs that a queue's members hold together; 0 removes the limit. It creates a missing queue, so that the limit can
/// precede the first worker. Requires <see cref="ClusterFeature.JobControl"/>.
/// <code>
/// text group, i32 max running
/// </code>
/// </summary>
internal sealed record LimitQueue(string Group, int MaxRunning) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && MaxRunning is >= 0 and <= QueueLimits.JobsPerQueue;

    private protected override BrokerCommandType Type => BrokerCommandType.LimitQueue;

    /// <summary>Reads the fields, or returns null if they are not valid.</summary>
    public static LimitQueue? Read(ReadOnlySpan<byte> fields)
    {
        var reader = new FieldReader(fields);
        return Accept(new LimitQueue(reader.ReadText(), reader.ReadInt32()), reader);
    }

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write(MaxRunning);
}
