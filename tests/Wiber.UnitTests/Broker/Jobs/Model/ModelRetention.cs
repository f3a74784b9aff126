using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Does the leader's background work. The broker decides what to remove, and the model checks each removal.</summary>
internal sealed class ModelRetention(ModelWorld world)
{
    private const int EntriesMax = 1_000;

    private (long Messages, long Records) _seenCounts;

    private ModelQueue Model => world.Model;

    /// <summary>Follows each entry, because one can hold and release a follow-up that the next wakes again.</summary>
    public void EndDelays(ModelFamilies families)
    {
        long nowUs = world.Node.WallUs;
        world.Note("end the delays");
        Maintain(new MaintainQueue(ModelWorld.Queue) { CalendarUs = nowUs }, () =>
        {
            Model.Wake(nowUs, world.Node.Bounds.RowsPerEntry);
            families.Follow();
        });
        Model.Wake(nowUs, int.MaxValue);
    }

    public void EmptyTopic()
    {
        world.Note("empty the topic");
        world.Node.Empty(world.Broker.FindTopic(ModelWorld.Topic)!);
        foreach (ModelJob job in Model.Jobs.Values)
        {
            Model.RemoveMessage(job, Removal.Trimmed);
        }

        MaintainRows();
    }

    public void Run()
    {
        world.Note("retention");
        for (int entries = 0; PlanTrim() is { } trim; entries++)
        {
            Assert.True(entries < EntriesMax, "retention does not end");
            Model.BeginRetention();
            world.Node.Apply(trim);
            Follow(isTrimmed: true);
            world.Interrupt();
        }

        MaintainRows();
        Model.CheckNothingIsOverdue();
    }

    /// <summary>Finds what was removed. A job that ends can also free a message or a record that retention has passed.</summary>
    public void Follow(bool isTrimmed = false)
    {
        TopicMetadata topic = world.Broker.FindTopic(ModelWorld.Topic)!;
        (long Messages, long Records) counts = (CountRemoved(topic), CountRemoved(world.Broker.FindTopic(ModelWorld.OutputTopic)!));
        foreach (ModelJob job in isTrimmed || counts != _seenCounts ? Model.Jobs.Values : Enumerable.Empty<ModelJob>())
        {
            (int partition, long offset) = (job.Position.Partition.Partition, job.Position.Offset);
            if (job.Removal is null
                ? world.Broker.FindMessage(ModelWorld.Topic, partition, offset) is null
                : job.Removal == Removal.Deleted && offset < topic.Partitions[partition].FirstOffset)
            {
                Model.ExpireMessage(job);
            }

            if (job.Record is not null && world.FindRecord(job) is null)
            {
                Model.ExpireRecord(job);
            }
        }

        _seenCounts = counts;
        long firstLetter = world.Broker.FindTopic(ModelWorld.DeadTopic)!.Partitions[0].FirstOffset;
        Array.ForEach([.. Model.Letters.Keys.Where(letter => letter.Offset < firstLetter)], Model.ExpireLetter);
        foreach (ModelJob job in Model.Current.Where(job => job.Letter is { } letter
            && world.Broker.IsDeleted(ModelWorld.DeadTopic, letter.Partition.Topic, 0, letter.Offset)))
        {
            Model.FreeLetter(job);
        }
    }

    private static long CountRemoved(TopicMetadata topic) => topic.Partitions.Sum(each => each.EndOffset - each.MessageCount);

    private Timestamp FindExpired(long ageMs) => new(world.Node.WallUs - (ageMs * 1_000));

    private TrimPartitions? PlanTrim() =>
        world.Broker.PlanRetention(FindExpired) is { } trim ? world.Broker.Jobs.Shorten(trim with { IsForLimits = true })
        : world.Broker.PlanFinished(FindExpired, defaultAgeMs: 0) is [_, ..] finished
            ? new TrimPartitions(finished) { KeepsUnfinished = true }
        : null;

    private void MaintainRows()
    {
        Maintain(new MaintainQueue(ModelWorld.Queue) { ExpiredUs = FindExpired(Model.Policy.IsDeclared ? Model.Policy.RetentionMs : 0).Us });
        Follow();
        Model.Maintain();
    }

    private void Maintain(MaintainQueue command, Action? follow = null)
    {
        for (int entries = 0; world.Broker.Jobs.HasUpkeep(command); entries++)
        {
            Assert.True(entries < EntriesMax, "the upkeep does not end");
            world.Apply(command, GroupStatus.Steered);
            follow?.Invoke();
            world.Interrupt();
        }
    }
}
