namespace Wiber.Node.Broker.Partitions;

// The offset index has the leader's timestamps, and Kafka clients search by the producers'. A search starts a minute early, and
// also reads the batches whose timestamps were further ahead than that.
internal sealed partial class PartitionState
{
    /// <summary>Smaller leads are not recorded, so the usual clock skew costs no writes.</summary>
    public const long TimestampLeadUsMin = 60_000_000;

    public TimestampLead TimestampLead => ToRow().TimestampLead;

    /// <summary>Records the lead of a batch. Call it before the batch is appended.</summary>
    public void NoteTimestampLead(long leadUs, int storedCount, AppliedState state)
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

/// <summary>The batches of a partition in which a producer's timestamp was far ahead of the leader's.</summary>
/// <param name="Us">The largest difference; 0 if there are no such batches.</param>
/// <param name="From">The first offset of the first such batch.</param>
/// <param name="To">The offset after the last such batch.</param>
internal readonly record struct TimestampLead(long Us, long From, long To);
