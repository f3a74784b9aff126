using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Protocol.Messages;

namespace Wiber.Node.Broker.Commands;

/// <summary>Changes a schedule, unless another command has changed it first.</summary>
/// <param name="Name">The schedule.</param>
/// <param name="ExpectedVersion">The version that the proposer read and was authorized for; 0 if there was no such schedule.</param>
internal abstract record ScheduleCommand(string Name, LogIndex ExpectedVersion) : BrokerCommand
{
    /// <summary>A message id must have space for the name and a time.</summary>
    public const int NameCharsMax = 128;

    public override bool IsValid => IsName(Name);

    public static bool IsName(string name) => name.Length <= NameCharsMax && TopicName.TryValidate(name, out _);

    public static ScheduleCommand Read(BrokerCommandType type, ref FieldReader reader)
    {
        (string name, LogIndex version) = (reader.ReadText(), reader.ReadIndex());
        return type switch
        {
            BrokerCommandType.PutSchedule =>
                new PutSchedule(name, version, (ScheduleState)reader.ReadByte(), reader.ReadInt64(), ScheduleDefinition.Read(ref reader)),
            BrokerCommandType.PlanSchedule => new PlanSchedule(name, version, (ScheduleState)reader.ReadByte(), reader.ReadInt64()),
            BrokerCommandType.SkipOccurrence => new SkipOccurrence(name, version, reader.ReadInt64()),
            _ => new RemoveSchedule(name, version),
        };
    }

    public abstract StoredSchedule? Change(StoredSchedule? old, LogIndex index);

    private protected override void Write(ref FieldWriter writer)
    {
        writer.Write(Name);
        writer.Write(ExpectedVersion);
    }
}

/// <summary>Pauses or resumes a schedule, or skips its missed occurrences.</summary>
internal record PlanSchedule(string Name, LogIndex ExpectedVersion, ScheduleState State, long NextUs)
    : ScheduleCommand(Name, ExpectedVersion)
{
    public override bool IsValid => base.IsValid && Enum.IsDefined(State) && NextUs is >= 0 and <= StoredSchedule.NeverUs;

    public override CommandInfo Info =>
        new(BrokerCommandType.PlanSchedule, ClusterFeature.Baseline, ClientAction.Publish, RunsOnFullDisk: true);

    public override StoredSchedule? Change(StoredSchedule? old, LogIndex index) =>
        old is null ? null : old with { Version = index, State = State, NextUs = NextUs };

    private protected override void Write(ref FieldWriter writer)
    {
        base.Write(ref writer);
        writer.Write((byte)State);
        writer.Write(NextUs);
    }
}

/// <summary>Creates or replaces a schedule. If the times stay the same, so does the next occurrence, even if it is overdue.</summary>
internal sealed record PutSchedule(string Name, LogIndex ExpectedVersion, ScheduleState State, long NextUs, ScheduleDefinition Definition)
    : PlanSchedule(Name, ExpectedVersion, State, NextUs)
{
    public bool IsNew => ExpectedVersion == LogIndex.Zero;

    public override bool IsValid => base.IsValid && Definition.IsValid;

    public override CommandInfo Info =>
        new(BrokerCommandType.PutSchedule, ClusterFeature.Baseline, ClientAction.Publish, RunsOnFullDisk: !IsNew);

    public override StoredSchedule? Change(StoredSchedule? old, LogIndex index)
    {
        long nextUs = old is { IsActive: true } && old.Definition.HasTimesOf(Definition) ? old.NextUs : NextUs;
        var schedule = new StoredSchedule(Name, Definition, index, State, nextUs, old?.LastUs ?? 0)
        {
            RecentRuns = old?.Definition.Topic == Definition.Topic ? old.RecentRuns : [],
        };
        return Definition.SkipsIfUnfinished && old?.Definition.Topic == Definition.Topic
            ? schedule with { LastJob = old.LastJob, SkippedCount = old.SkippedCount }
            : schedule;
    }

    private protected override void Write(ref FieldWriter writer)
    {
        base.Write(ref writer);
        Definition.Write(ref writer);
    }
}

/// <summary>
/// Counts an occurrence instead of publishing it. Like a <c>ScheduledRun</c>, it keeps the version, and has no effect a second time.
/// </summary>
internal sealed record SkipOccurrence(string Name, LogIndex ExpectedVersion, long NextUs) : ScheduleCommand(Name, ExpectedVersion)
{
    public override bool IsValid => base.IsValid && NextUs is >= 0 and <= StoredSchedule.NeverUs;

    public override CommandInfo Info =>
        new(BrokerCommandType.SkipOccurrence, ClusterFeature.Baseline, ClientAction.None, RunsOnFullDisk: true);

    public override StoredSchedule? Change(StoredSchedule? old, LogIndex index) =>
        old is { Definition.SkipsIfUnfinished: true } && NextUs > old.NextUs
            ? old with { NextUs = NextUs, SkippedCount = old.SkippedCount + 1 }
            : old;

    private protected override void Write(ref FieldWriter writer)
    {
        base.Write(ref writer);
        writer.Write(NextUs);
    }
}

/// <summary>Removes a schedule.</summary>
internal sealed record RemoveSchedule(string Name, LogIndex ExpectedVersion) : ScheduleCommand(Name, ExpectedVersion)
{
    public override CommandInfo Info =>
        new(BrokerCommandType.RemoveSchedule, ClusterFeature.Baseline, ClientAction.Publish, RunsOnFullDisk: true);

    public override StoredSchedule? Change(StoredSchedule? old, LogIndex index) => null;
}
