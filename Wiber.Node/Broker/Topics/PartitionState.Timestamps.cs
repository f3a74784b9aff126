using Wiber.Node.Broker.Indexes;

namespace Wiber.Node.Broker.Topics;

// The offset index has the leader's timestamps, and Kafka clients search by the producers'. A search starts a minute early, and
// also reads the batches whose timestamps were further ahead than that.
internal sealed partial class PartitionState
{
    /// <summary>Smaller leads are not recorded, so the usual clock skew costs no writes.</summary>
    public const long TimestampLeadUsMin = 60_000_000;

    public TimestampLead TimestampLead => ToRow().TimestampLead;

    /// <summary>Records the lead of a batch. Call it before the batch is appended.</summary>
    public void NoteTimestampLead(long leadUs, int storedCount, IPartitionContext state)
    {
        if (leadUs > TimestampLeadUsMin && storedCount > 0 && state.Has(ClusterFeature.TimestampLeads))
        {
            lock (_gate)
            {
                // Batches that retention has removed do not count.
                TimestampLead known = _row.TimestampLead.To > _row.FirstOffset ? _row.TimestampLead : new(0, _row.EndOffset, 0);
                _row = _row with { TimestampLead = new(Math.Max(known.Us, leadUs), known.From, _row.EndOffset + storedCount) };
            }
        }
    }
}
