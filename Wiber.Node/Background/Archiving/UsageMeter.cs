using Wiber.Node.Broker.Archiving;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Archiving;

/// <summary>
/// Measures the live and on-disk bytes of this node periodically, so that the cost of a request does not grow with the data. A
/// small node is also measured on request, and so reports a message as soon as it is stored. Thread-safe.
/// </summary>
internal sealed class UsageMeter(MessageBroker broker, LogStore log, Archiver archiver, Func<long> measureState) : IBackgroundTask
{
    /// <summary>A request triggers a measurement only up to this many partitions, segments and archive files together.</summary>
    private const int OnRequestPartsMax = 1_000;

    private const int MeasureIntervalMs = 1_000;

    private readonly Lock _gate = new();
    private readonly LogTally _tally = new();
    private volatile Measurement? _last;
    private long _stateBytes;

    public string Name => "usage";

    public int IntervalMs => _last is null ? 0 : MeasureIntervalMs;

    /// <summary>The usage of each topic, by its number. A topic that is newer than the measurement is missing.</summary>
    public IReadOnlyDictionary<int, SpaceUsage> Topics => Read().Topics;

    /// <summary>The sizes of the last measurement; null before the first one.</summary>
    public StorageStatus? LastSizes => _last?.Sizes;

    /// <summary>The sizes of the last measurement, with the current health of the archive.</summary>
    public StorageStatus Status
    {
        get
        {
            StorageStatus sizes = Read().Sizes;
            ArchiveStatus archive = archiver.Status;
            return sizes with
            {
                StateBytes = Volatile.Read(ref _stateBytes),
                CorruptFiles = archive.View.CorruptFiles,
                MissingEntries = archive.Wanted > archive.View.Through ? (long)(archive.Wanted - archive.View.Through) : 0,
                FetchedBytes = archive.FetchedBytes,
                ReclaimRequestedIndex = (long)broker.ReclaimRequestedAt.Value,
            };
        }
    }

    /// <summary>The bytes of a snapshot and of committed entries that a follower of this node has yet to acknowledge.</summary>
    public long MeasureLag(FollowerStatus follower, LogIndex commitIndex) =>
        ((follower.SnapshotBytesTotal - follower.SnapshotBytesSent) ?? 0)
        + Math.Max(0, log.Spans.Sum(span => span.BytesAfter(follower.Match) - span.BytesAfter(commitIndex)));

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        Volatile.Write(ref _stateBytes, measureState());
        Measure();
        return [];
    }

    private Measurement Read() => _last is { Parts: > OnRequestPartsMax } last ? last : Measure();

    private Measurement Measure()
    {
        lock (_gate)
        {
            // The archive is read first, so the sizes that accompany a completed reclaim are from after it.
            ArchiveStatus archive = archiver.Status with { FetchedBytes = 0 };
            SegmentSpan[] spans = [.. log.Spans];
            var inputs = new Inputs(
                archive, broker.AppliedIndex, spans[0].First, spans[^1].Last, spans.Count(span => span.Segment.IsChecked));
            return _last = _last is { } last && last.Inputs == inputs ? last : Measure(inputs, spans);
        }
    }

    private Measurement Measure(Inputs inputs, SegmentSpan[] spans)
    {
        ArchiveStatus archive = inputs.Archive;
        LogUsage logUsage = _tally.Measure(spans, archive.Usage.Through);
        StorageUsage usage = broker.MeasureTopics(logUsage, archive.Usage);
        long archiveBytes = archive.View.Bytes + archive.PinnedBytes;
        long diskBytes = logUsage.Bytes + archiveBytes;

        // Files that a node fetches ahead of its state are not measured yet, and contain only live messages.
        long fetchedAhead = archive.View.Files.Where(file => file.Listed.Through > inputs.Applied).Sum(file => file.Listed.Bytes);
        long liveBytes = Math.Min(diskBytes, usage.Topics.Values.Sum(topic => topic.LiveBytes) + fetchedAhead);
        var sizes = new StorageStatus
        {
            LiveBytes = liveBytes,
            DiskBytes = diskBytes,
            ReclaimableBytes = diskBytes - liveBytes,
            LogBytes = logUsage.Bytes,
            ArchiveBytes = archiveBytes,
            ArchiveFiles = archive.View.Files.Length,
            BacklogBytes = archiver.BacklogBytes,
            ReclaimedIndex = (long)archive.ReclaimedAt.Value,
        };
        return new Measurement(inputs, sizes, usage.Topics, usage.PartitionCount + spans.Length + sizes.ArchiveFiles);
    }

    /// <summary>A measurement stays valid while these are unchanged.</summary>
    private sealed record Inputs(ArchiveStatus Archive, LogIndex Applied, LogIndex First, LogIndex Last, int CheckedSegments);

    private sealed record Measurement(Inputs Inputs, StorageStatus Sizes, IReadOnlyDictionary<int, SpaceUsage> Topics, int Parts);
}
