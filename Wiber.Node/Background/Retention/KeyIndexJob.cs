using Wiber.Node.Broker.Topics;

namespace Wiber.Node.Background.Retention;

/// <summary>
/// On the leader, indexes the messages that a topic had when compaction was enabled. One chunk is in flight at a time, so clients'
/// entries interleave with them. It can run for hours, and needs its own <see cref="JobLane"/>.
/// </summary>
internal sealed class KeyIndexJob(RetentionParts parts) : IBackgroundTask
{
    /// <summary>A partition that grows as fast as it is indexed must not starve the others.</summary>
    private const int ChunksPerRound = 256;

    private bool _hasProgressed;

    public string Name => "key_index";

    public int IntervalMs => _hasProgressed ? 10 : 1_000;

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        _hasProgressed = false;
        foreach (PartitionState partition in parts.IsLeader ? parts.Broker.ListUnindexed() : [])
        {
            for (int left = ChunksPerRound;
                left > 0 && !parts.IsDiskFull() && parts.Broker.PlanIndexing(partition, parts.IndexedMessagesPerChunk) is { } chunk;
                left--)
            {
                var batch = ProposalBatch.Of(chunk);
                yield return batch;
                if (!batch.IsApplied)
                {
                    yield break;
                }

                _hasProgressed = true;
            }
        }
    }
}
