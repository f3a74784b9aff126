using Wiber.Node.Background.Backups;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Background.Jobs.Legacy;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Retention;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Retention;

/// <summary>The dependencies of the jobs that remove data.</summary>
internal sealed record RetentionParts(
    MessageBroker Broker, LogStore Log, SnapshotSource Snapshots, BackupHold Backups, EntryAgeWatch Ages, ILogger Logger)
{
    public required Func<ReplicaStatus> Status { get; init; }

    public required Func<RetentionLimits> Limits { get; init; }

    /// <inheritdoc cref="Archiving.LogRelease.Removable"/>
    public required Func<LogIndex> Archived { get; init; }

    /// <inheritdoc cref="Archiving.Archiver.IsReclaiming"/>
    public required Func<bool> IsReclaiming { get; init; }

    /// <inheritdoc cref="Storage.Space.SpaceLevel.Reserve"/>
    public required Func<bool> IsAtReserve { get; init; }

    /// <inheritdoc cref="DiskQuorum.MayHoldLog"/>
    public required Func<NodeId, bool> MayHoldLog { get; init; }

    /// <summary>Whether a voter's disk makes this node reject producers.</summary>
    public required Func<bool> IsDiskFull { get; init; }

    /// <inheritdoc cref="StorageThread.RequestRemovePrefix"/>
    public required Action<LogIndex> RequestRemovePrefix { get; init; }

    /// <inheritdoc cref="Digests.DigestJob.IsTopicConfirmed"/>
    public required Func<int, bool> IsTopicConfirmed { get; init; }

    public int IndexedMessagesPerChunk { get; init; } = IndexKeys.MessagesMax;

    public long SnapshotIdleMs { get; init; } = 5 * 60 * 1000;

    /// <summary>The default age until which a finished message stays, so that its id is still deduplicated.</summary>
    public long FinishedAgeMs { get; init; } = 2 * 60 * 1000;

    /// <summary>No removal is planned from the state of an older cluster version, or of a backup.</summary>
    public bool IsLeader => Status().Role == Role.Leader && Broker.IsWritable;

    /// <summary>The last entry before the active segment.</summary>
    public LogIndex SealedThrough => Log.Segments[^1].First.Previous;

    /// <summary>On the leader, proposes a planned trim, and plans again while one entry has not covered it.</summary>
    public IEnumerable<ProposalBatch> Trim(Func<TrimPartitions?> plan)
    {
        TrimPartitions? previous = null;
        for (int left = BrokerLimits.PartitionsMax; left > 0 && IsLeader && plan() is { } planned; left -= BrokerLimits.PartitionsPerTrim)
        {
            // A trim deletes messages on every node, so it must not rest on this node's state alone.
            PartitionBeginning[] confirmed = [.. planned.Beginnings.Where(each => IsTopicConfirmed(each.Topic))];
            TrimPartitions trim = Broker.Jobs.Shorten(planned with { Beginnings = confirmed, IsForLimits = true });
            if (confirmed.Length == 0 || previous?.Beginnings.SequenceEqual(trim.Beginnings) == true)
            {
                yield break;
            }

            var batch = ProposalBatch.Of(previous = trim);
            yield return batch;
            if (!batch.IsApplied || (confirmed.Length < BrokerLimits.PartitionsPerTrim && trim.Beginnings.SequenceEqual(confirmed)))
            {
                yield break;
            }
        }
    }

    /// <summary>The jobs must run in one <see cref="JobLane"/>, because <see cref="Ages"/> is not thread-safe.</summary>
    public IBackgroundTask[] CreateJobs() =>
    [
        Ages.Clock,
        Ages,
        new PacedJob(new TopicRetentionJob(this), () => Broker.PartitionCount),
        new FinishedRetentionJob(this),
        new PacedJob(new QueueUpkeepJob(this), () => Broker.Groups.Count),
        new ExpiryReportJob(Broker.Groups.Overtaken, Logger),
        new PacedJob(new CompactionJob(this), () => Broker.PartitionCount),
        new PacedJob(new GroupExpiryJob(this), () => Broker.Groups.Count),
        new ProducerExpiryJob(this),
        new PacedJob(new ForgottenDeadJobs(Broker, () => IsLeader), () => Broker.Groups.Count),
        new PacedJob(new LogRetentionJob(this), () => Broker.PartitionCount),
        new ReclaimJob(this),
        new SegmentRemovalJob(this),
        new SegmentCheckJob(Log),
        new SnapshotExpiryJob(Snapshots, SnapshotIdleMs),
    ];
}
