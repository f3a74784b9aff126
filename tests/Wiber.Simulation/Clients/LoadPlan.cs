using Wiber.Node.Broker;
using Wiber.Node.Broker.Model;

namespace Wiber.Simulation.Clients;

/// <summary>What a seed's clients ask for, beside messages. Intervals are in microseconds on average, 0 for never.</summary>
internal sealed class LoadPlan
{
    private readonly long _upgradeUs;

    public LoadPlan(Random random)
    {
        PartitionsMax = random.Next(1, 5);
        RaiseIntervalUs = PartitionsMax > 1 ? Interval(random, 100_000, 5_000_000) : 0;
        TopicDeletionIntervalUs = Interval(random, 1_000_000, 20_000_000);
        MessageDeletionIntervalUs = Interval(random, 100_000, 2_000_000);
        Consumers = random.Next(3) > 0 ? 0 : random.Next(1, 6);
        Producers = random.Next(3) == 0 ? 0 : random.Next(1, 4);
        long earlyUs = random.Next(2) == 0 ? 0 : random.Next(10_000_000);
        KafkaConsumers = random.Next(3) > 0 ? 0 : random.Next(1, 6);
        _upgradeUs = random.Next(4) switch
        {
            0 => long.MaxValue,
            1 => earlyUs + random.Next(20_000_000),
            _ => earlyUs,
        };
        ReclaimIntervalUs = Interval(random, 1_000_000, 15_000_000);
        CompactedKeys = random.Next(3) == 0 ? 0 : random.Next(2, 40);
    }

    /// <summary>The most partitions that a topic gets.</summary>
    public int PartitionsMax { get; }

    /// <summary>Between two times in which a topic gets more partitions.</summary>
    public int RaiseIntervalUs { get; }

    public int TopicDeletionIntervalUs { get; }

    public int MessageDeletionIntervalUs { get; }

    /// <summary>Consumers in groups.</summary>
    public int Consumers { get; }

    /// <summary>Producers of Kafka.</summary>
    public int Producers { get; }

    /// <summary>Between two requests to reclaim space.</summary>
    public int ReclaimIntervalUs { get; }

    /// <summary>The number of keys in the compacted topic; 0 if there is no such topic.</summary>
    public int CompactedKeys { get; }

    /// <summary>How often a topic's cleanup policy changes; 0 for never.</summary>
    public int PolicyIntervalUs => CompactedKeys % 2 == 0 ? 0 : CompactedKeys * 50_000;

    /// <summary>Kafka clients in groups.</summary>
    public int KafkaConsumers { get; }

    /// <summary>Whether disks are small, and the only client is a <see cref="FillingProducer"/>.</summary>
    public bool FillsDisks { get; init; }

    /// <summary>Whether this is the cluster of the <see cref="Faults.ClockDrill"/>, which is its only client.</summary>
    public bool SynchronizesClocks { get; init; }

    /// <summary>Whether the clients are <see cref="WriteClient"/>s.</summary>
    public bool AttacksWrites { get; init; }

    /// <summary>The number of topics of a queue that release 0.8.0 created without a policy; 0 if a declaration creates the queue.</summary>
    public int StoredQueueTopics { get; init; }

    /// <inheritdoc cref="Node.Broker.Model.JobBounds"/>
    public JobBounds JobBounds { get; init; } = JobBounds.Default;

    /// <summary>The newest cluster version that all nodes support at a time.</summary>
    public int VersionAt(long nowUs) =>
        FillsDisks || SynchronizesClocks || AttacksWrites || nowUs >= _upgradeUs ? ClusterVersion.Newest : ClusterVersion.Baseline;

    private static int Interval(Random random, int min, int max) => random.Next(2) == 0 ? 0 : random.Next(min, max);
}
