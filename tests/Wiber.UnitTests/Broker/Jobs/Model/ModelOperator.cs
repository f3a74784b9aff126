using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Model;
using Wiber.Protocol.Api.Groups;
using Wiber.Simulation.Checks.Jobs;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Runs the commands for topics and groups, in the broker and in the model.</summary>
internal sealed class ModelOperator(ModelWorld world)
{
    private const int PartitionsMax = 3;

    private ModelQueue Model => world.Model;

    private TopicMetadata Topic => world.Broker.FindTopic(ModelWorld.Topic)!;

    public void CreateQueue(bool isDeclared)
    {
        foreach (string topic in (string[])[ModelWorld.Topic, ModelWorld.DeadTopic, ModelWorld.OutputTopic])
        {
            world.Node.Apply(new CreateTopic(topic, TopicDefaults.Of(topic, partitions: 1)));
        }

        (Model.Policy, Model.WasUndeclared) = (Model.Policy with { IsDeclared = isDeclared }, !isDeclared);
        Model.LastStartUs = 0;
        ChangePolicy();
        world.Workers[0].Join();
    }

    public void ChangePolicy()
    {
        ModelPolicy policy = Model.Policy = Model.Policy with
        {
            IsDeclared = Model.Policy.IsDeclared || world.Chance(10),
            Attempts = world.Random.Next(1, 4),
            BackoffMs = world.Pick([0, 1_000, 10_000]),
            RetentionMs = world.Pick([10_000, 60_000, 600_000]),
        };
        if (policy.IsDeclared)
        {
            policy = Model.Policy = policy with { StartsEveryMs = world.Pick([0, 0, 400]), StartWithinMs = world.Pick([0, 2_000, 5_000]) };
        }

        world.Note($"{policy}");
        Alter(ModelWorld.Topic, config => config with { RetentionMs = policy.RetentionMs, DeletesFinished = policy.IsDeclared });
        Alter(ModelWorld.OutputTopic, config => config with { RetentionMs = policy.RetentionMs });
        Alter(ModelWorld.DeadTopic, config => config with { RetentionMs = policy.IsDeclared ? 0 : policy.RetentionMs });
        Declare();
    }

    public void RemoveRateLimit()
    {
        Model.Policy = Model.Policy with { StartsEveryMs = 0 };
        Declare();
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
        if (world.Pick(Model.Jobs.Values.Where(each => each.Removal is null)) is { } job)
        {
            world.Note($"delete the message of {job}");
            world.Delete(job.Position);
            Model.RemoveMessage(job, Removal.Deleted);
        }
    }

    public void RecreateQueue()
    {
        // A new queue cannot tell whether a copy replaces its original, and does not count the messages that retention has passed.
        bool deletesTopic = world.Chance(30)
            || Model.Jobs.Values.Any(job => job.Removal != Removal.Trimmed && (job.Original is not null || job.IsPastRetention));
        world.Note(deletesTopic ? "delete the queue and its topic" : "delete the queue");
        Array.ForEach(world.Workers, worker => worker.Leave(LeaveReason.Left));
        world.Apply(new DeleteGroup(ModelWorld.Queue), GroupStatus.Deleted);
        if (deletesTopic)
        {
            world.Node.Apply(new DeleteTopic(ModelWorld.Topic));
            Model.DeleteTopic();
        }

        Model.DeleteQueue();
        CreateQueue(Model.Policy.IsDeclared);
    }

    /// <summary>Deletes the topic of an undeclared queue while a worker waits for it. A declared queue would end.</summary>
    public void RecreateTopic()
    {
        if (!Model.Policy.IsDeclared)
        {
            world.Note("delete the topic");
            TopicConfig config = Topic.Config;
            world.Workers[0].EnsureMember();
            world.Node.Apply(new DeleteTopic(ModelWorld.Topic));
            Model.DeleteTopic();
            world.Node.Apply(new CreateTopic(ModelWorld.Topic, config));
        }
    }

    /// <summary>A cluster that was restored from a backup raises its version again, which removes the workers of the backup.</summary>
    public void Restore()
    {
        world.Note("restore a backup");
        world.Node.Restore();
        world.Node.Apply(new RaiseVersion(world.Broker.ClusterVersion, world.Node.Log.LastIndex));
        Array.ForEach(world.Workers, worker => worker.NoteRemoval(hasCrashed: false));
    }

    /// <summary>Resets one partition to an offset, or all of them to the latest.</summary>
    public void Reset()
    {
        Array.ForEach(world.Workers, worker => worker.Leave(LeaveReason.Left));
        bool isLatest = world.Chance(20);
        PartitionOffset[] offsets =
            [.. Topic.Partitions.Select(each => new PartitionOffset(new(Topic.Number, each.Partition), each.EndOffset))];
        offsets = isLatest ? offsets : [DrawOffset(world.Pick(offsets))];
        long[] scanned = [.. offsets.Select(each => world.FindScanOffset(each.Partition))];
        world.Note($"reset to {(isLatest ? "latest" : $"{offsets[0].Partition.Partition}/{offsets[0].Offset}")}, scanned to {scanned[0]}");
        var command =
            new ResetOffsets(ModelWorld.Queue, offsets) { SkipsJobs = isLatest, By = $"operator {world.History.Count}" };
        for (int entries = 1; world.Node.Apply(command).Group!.Status != GroupStatus.Reset; entries++)
        {
            Assert.True(entries < 1_000, "the reset does not end");
            world.Interrupt();
        }

        Model.ResetTotals();
        foreach ((PartitionOffset reset, long scanOffset) in offsets.Zip(scanned))
        {
            Follow(reset, scanOffset, skips: isLatest || (!Model.Policy.IsDeclared && reset.Offset > scanOffset), command.By);
        }
    }

    /// <summary>A queue cannot tell a deleted message that it has no row for from a deleted job that has not run.</summary>
    private PartitionOffset DrawOffset(PartitionOffset end)
    {
        long first = Model.Jobs.Values
            .Where(job => job.Position.Partition == end.Partition && job.Removal == Removal.Deleted
                && (job.State == JobStatus.Done || (job.MayBeForgotten && Model.WasUndeclared)))
            .Max(job => (long?)job.Position.Offset + 1) ?? 0;
        return end with { Offset = world.Chance(30) ? first : world.Random.NextInt64(first, end.Offset + 1) };
    }

    private void Follow(PartitionOffset reset, long scanOffset, bool skips, string by)
    {
        long rewound = world.FindScanOffset(reset.Partition);
        foreach (ModelJob job in Model.Current.Where(each => each.Position.Partition == reset.Partition).ToArray())
        {
            long offset = job.Position.Offset;
            if (skips && offset < reset.Offset)
            {
                Model.Skip(job, wasRead: offset < scanOffset, by);
            }
            else if (offset >= reset.Offset && offset < scanOffset)
            {
                // A rewind stops at the messages that retention has passed.
                Assert.True(
                    offset >= rewound || job is { IsPastRetention: true } or { Removal: Removal.Trimmed },
                    $"{job} was not rewound");
                if (offset >= rewound)
                {
                    Model.Rewind(job);
                }
            }
        }
    }

    private void Declare()
    {
        if (Model.Policy is { IsDeclared: true } policy)
        {
            var stored = new StoredPolicy(ModelWorld.Topic, policy.Attempts, policy.Backoff, TimeLimitMs: 0, KeepsOutput: true)
            {
                Rate = policy.StartsEveryMs > 0 ? new(1, policy.StartsEveryMs) : default,
                StartWithinMs = policy.StartWithinMs,
            };
            world.Apply(new DeclareQueue(ModelWorld.Queue, stored), GroupStatus.Steered);
        }
    }

    private void Alter(string topic, Func<TopicConfig, TopicConfig> change) =>
        world.Node.Apply(new AlterTopic(topic, change(world.Broker.FindConfig(topic)!)));
}
