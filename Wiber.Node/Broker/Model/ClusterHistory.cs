using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Model;

/// <summary>
/// How a cluster's history began. A bootstrap or a restore begins a new history, in which topic numbers, offsets and terms are
/// reused for other data. The first <see cref="Commands.RaiseVersion"/> of a history records this; its
/// <see cref="ProducerHorizon.RaisedId"/> is the history's id. All values are 0 if the history began without
/// <see cref="ClusterFeature.Histories"/>.
/// </summary>
/// <param name="FirstEpoch">The first Kafka leader epoch of this history.</param>
/// <param name="EpochShift">The difference between a Kafka leader epoch and its Raft term.</param>
/// <param name="RestoredTo">The last entry that this history shares with the parent history; 0 if it has no parent.</param>
/// <param name="ParentId">The id of the history that the backup was taken from.</param>
/// <param name="ParentFirstEpoch">The <paramref name="FirstEpoch"/> of that history.</param>
internal readonly record struct ClusterHistory(
    int FirstEpoch, int EpochShift, LogIndex RestoredTo, ulong ParentId, int ParentFirstEpoch)
{
    /// <summary>2020-01-01, in seconds since 1970.</summary>
    private const long EpochOriginSeconds = 1_577_836_800;

    /// <summary>Leaves epochs for future terms, even if the clock is wrong by decades.</summary>
    private const int FirstEpochMax = 2_000_000_000;

    /// <summary>An epoch that was derived from the clock is higher than this.</summary>
    private const int ForeignEpochMax = 1_000_000;

    /// <summary>The history that an entry begins.</summary>
    public static ClusterHistory Begin(ProducerHorizon parent, int version, LogIndex restoredTo, LogEntry entry)
    {
        if (!ClusterFeature.Histories.IsIn(version))
        {
            return default;
        }

        // Kafka clients ignore a leader whose epoch is lower than one they know, and the terms of a lost history are unknown. A
        // cluster has fewer elections than seconds, so the clock gives a higher epoch.
        long seconds = Math.Min((entry.Header.TimestampUs / 1_000_000) - EpochOriginSeconds, FirstEpochMax);
        int first = (int)Math.Max(seconds, parent.History.EpochOf(entry.Term));
        return new ClusterHistory(
            first, first - (int)entry.Term.Value, restoredTo, parent.RaisedId, parent.History.FirstEpoch);
    }

    /// <summary>The Kafka leader epoch of a term.</summary>
    public int EpochOf(Term term) => checked((int)term.Value + EpochShift);

    /// <summary>Whether a Kafka leader epoch belongs to the history that the backup was taken from.</summary>
    public bool IsParentEpoch(int epoch) => RestoredTo > LogIndex.Zero && epoch >= ParentFirstEpoch && epoch < FirstEpoch;

    /// <summary>
    /// Whether a Kafka leader epoch belongs to a history that shares no messages with this one. A low epoch is unknown instead:
    /// clients send 0 for none, and offsets that were copied from a Kafka cluster have that cluster's epochs.
    /// </summary>
    public bool IsLostEpoch(int epoch) => epoch > ForeignEpochMax && epoch < FirstEpoch && !IsParentEpoch(epoch);
}

/// <summary>
/// Up to where producers may have stored something that is not known. Ids of producers grow with time, so one that is younger and
/// not known never stored anything.
/// </summary>
/// <param name="RaisedAt">
/// The last <c>RaiseVersion</c>. The leader of a cluster that was restored from a backup repeats it, because producers
/// that still run may have stored more than the backup has.
/// </param>
/// <param name="RaisedId">An id of that time.</param>
/// <param name="DeletionId">
/// An id of the time when a topic was deleted the last time. A topic of the same name may follow, and producers go on with their
/// numbers.
/// </param>
/// <param name="History">The history that began at <paramref name="RaisedAt"/>.</param>
internal readonly record struct ProducerHorizon(LogIndex RaisedAt, ulong RaisedId, ulong DeletionId, ClusterHistory History)
{
    public DeletedTopics Deleted { get; init; }
}
