namespace Wiber.Node.Broker.Partitions;

// The offset index has the leader's timestamps, and Kafka clients search by the producers'. The largest difference between the
// two
// determines where such a search must start.
internal sealed partial class PartitionState
{
    /// <summary>Smaller leads are not recorded, so the usual clock skew costs no writes.</summary>
    private const long TimestampLeadUsMin = 60_000_000;

    /// <summary>No producer's timestamp is ahead of the leader's by more than this.</summary>
    public long TimestampLeadUs
    {
        get
        {
            lock (_gate)
            {
                return Math.Max(_row.TimestampLeadUs, TimestampLeadUsMin);
            }
        }
    }

    /// <summary>Records the lead of a batch. Call it before the batch is appended.</summary>
    public void NoteTimestampLead(long leadUs, AppliedState state)
    {
        if (leadUs > TimestampLeadUsMin && state.HasArchive)
        {
            lock (_gate)
            {
                _row = _row with { TimestampLeadUs = Math.Max(_row.TimestampLeadUs, leadUs) };
            }
        }
    }
}
