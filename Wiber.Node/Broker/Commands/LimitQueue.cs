using Wiber.Node.Broker.Model;

namespace Wiber.Node.Broker.Commands;

/// <summary>
/// Limits the jobs that a queue's members hold together; 0 removes the limit. The entries of earlier releases create a missing
/// queue, which admission rejects.
/// <code>
/// text group, i32 max running
/// </code>
/// </summary>
internal sealed record LimitQueue(string Group, int MaxRunning) : GroupCommand(Group)
{
    public override bool IsValid => base.IsValid && MaxRunning is >= 0 and <= QueueLimits.JobsPerQueue;

    public override CommandInfo Info =>
        new(BrokerCommandType.LimitQueue, ClusterFeature.Baseline, ClientAction.ManageGroup, RunsOnFullDisk: true);

    public static LimitQueue Read(ref FieldReader reader) => new(reader.ReadText(), reader.ReadInt32());

    private protected override void WriteRest(ref FieldWriter writer) => writer.Write(MaxRunning);
}
