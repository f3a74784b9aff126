using Wiber.Node.Storage;

namespace Wiber.Node.Background.Retention;

/// <summary>Verifies the segments that were not read at startup. One segment per round leaves most of the disk to clients.</summary>
internal sealed class SegmentCheckJob(LogStore log) : IBackgroundTask
{
    public string Name => "segment_check";

    public IEnumerable<ProposalBatch> Run(long nowMs)
    {
        try
        {
            log.CheckOne();
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            // The log has recorded the segment for the recovery job.
        }

        return [];
    }
}
