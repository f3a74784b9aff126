using Wiber.Node.Api.Topics;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Node.Clock;

namespace Wiber.UnitTests.Broker.Groups.Queues.Model;

/// <summary>Runs the commands for topics and groups, and the leader's retention, in the broker and in the model.</summary>
internal sealed class ModelOperator(ModelWorld world)
{
    private const int PartitionsMax = 3;

    private ModelQueue Model => world.Model;

    private TopicDescription Topic => world.Broker.FindTopic(ModelWorld.Topic)!;

    public void CreateQueue(bool isDeclared)
    {
        foreach (string topic in (string[])[ModelWorld.Topic, ModelWorld.DeadTopic, ModelWorld.OutputTopic])
        {
            world.Node.Apply(new CreateTopic(topic, TopicDefaults.Of(topic, partitions: 1)));
        }

        Model.Policy = Model.Policy with { IsDeclared = isDeclared };
        ChangePolicy();
        world.Workers[0].ScanAll();
    }

    public void ChangePolicy()
    {
        ModelPolicy policy = Model.Policy = Model.Policy with
        {
            Attempts = world.Random.Next(1, 4),
            BackoffMs = world.Pick([0, 1_000, 10_000]),
            RetentionMs = world.Pick([10_000, 60_000, 600_000]),
        };
        world.Note($"{policy}");
        Alter(ModelWorld.Topic, config => config with { RetentionMs = policy.RetentionMs, DeletesFinished = policy.IsDeclared });
        Alter(ModelWorld.OutputTopic, config => config with { RetentionMs = policy.RetentionMs });
        if (policy.IsDeclared)
        {
            var stored = new StoredPolicy(ModelWorld.Topic, policy.Attempts, policy.Backoff, TimeLimitMs: 0, KeepsOutput: true);
            world.Apply(new DeclareQueue(ModelWorld.Queue, stored), GroupStatus.Steered);
        }
    }

    public void Pause()
    {
        Model.IsPaused = !Model.IsPaused && world.Chance(30);
        world.Note($"paused: {Model.IsPaused}");
        world.Apply(new PauseGroup(ModelWorld.Queue, Model.IsPaused), GroupStatus.PauseSet);
    }

    public void Limit()
    {
        Model.MaxRunning = world.Pick([0, 0, 1, 3]);
        world.Note($"max running: {Model.MaxRunning}");
        world.Apply(new LimitQueue(ModelWorld.Queue, Model.MaxRunning), GroupStatus.Steered);
    }

    public void AddPartition()
    {
        world.Note("add a partition");
        Alter(ModelWorld.Topic, config => config with { Partitions = Math.Min(PartitionsMax, config.Partitions + 1) });
    }

    public void DeleteMessage()
    {
        if (Model.IsPaused || world.Pick(Model.Jobs.Values.Where(each => each.Removal is null)) is not { } job)
        {
            return;
        }

        // The queue counts a deleted message as waiting until it has scanned it.
        world.Workers[0].ScanAll();
        world.Note($"delete the message of {job}");
        world.Delete(job.Position);
        Model.RemoveMessage(job, Removal.Deleted);
    }

    public void EmptyTopic()
    {
        world.Note("empty the topic");
        world.Node.Apply(
            new TrimPartitions([.. Topic.Partitions.Select(each => new PartitionBeginning(Topic.Number, each.Partition, each.EndOffset))]));
        foreach (ModelJob job in Model.Jobs.Values)
        {
            Model.RemoveMessage(job, Removal.Trimmed);
        }
    }

    public void RecreateQueue()
    {
        bool deletesTopic = world.Chance(40);
        world.Note(deletesTopic ? "delete the queue and its topic" : "delete the queue");
        Array.ForEach(world.Workers, worker => worker.Leave(LeaveReason.Left));
        world.Apply(new DeleteGroup(ModelWorld.Queue), GroupStatus.Deleted);
        if (deletesTopic)
        {
            world.Node.Apply(new DeleteTopic(ModelWorld.Topic));
            Model.Jobs.Clear();
        }

        Model.Recreate();
        CreateQueue(Model.Policy.IsDeclared);
    }

    /// <summary>The broker decides which messages go, and the model checks that each of them may.</summary>
    public void RunRetention()
    {
        Timestamp FindExpired(long ageMs) => new(world.Node.WallUs - (ageMs * 1_000));

        world.Note("retention");
        if (world.Broker.PlanRetention(FindExpired) is { } trim)
        {
            world.Node.Apply(trim);
        }

        if (world.Broker.PlanFinished(FindExpired, defaultAgeMs: 0) is [_, ..] finished)
        {
            world.Node.Apply(new TrimPartitions(finished) { KeepsUnfinished = true });
        }

        foreach (ModelJob job in Model.Jobs.Values)
        {
            if (job.Removal != Removal.Trimmed && job.Position.Offset < Topic.Partitions[job.Position.Partition.Partition].FirstOffset)
            {
                Model.Expire(job);
            }

            if (job.Record is not null && world.FindRecord(job) is null)
            {
                Model.ExpireRecord(job);
            }
        }
    }

    private void Alter(string topic, Func<TopicConfig, TopicConfig> change) =>
        world.Node.Apply(new AlterTopic(topic, change(world.Broker.FindConfig(topic)!)));
}
