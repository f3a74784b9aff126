namespace Wiber.Node.Broker.Model;

/// <summary>The settings of a compacted topic. Requires <see cref="ClusterFeature.Compaction"/>.</summary>
/// <param name="HasRetention">Whether the topic's retention limits apply too.</param>
/// <param name="TombstoneRetentionMs">The minimum time that a tombstone stays after the values before it were removed.</param>
/// <param name="LagMs">The minimum age of a message before compaction removes it.</param>
internal sealed record CompactionConfig(bool HasRetention, long TombstoneRetentionMs, long LagMs)
{
    /// <summary>The size of the encoded form.</summary>
    public const int Bytes = 17;

    /// <summary>Kafka's defaults.</summary>
    public static readonly CompactionConfig Default = new(false, 24 * 60 * 60 * 1000, 0);

    public bool IsValid =>
        TombstoneRetentionMs is >= 0 and <= TopicConfig.RetentionMsMax && LagMs is >= 0 and <= TopicConfig.RetentionMsMax;

    /// <summary>Returns null unless the bytes are exactly one encoded configuration.</summary>
    public static CompactionConfig? Read(ReadOnlySpan<byte> source)
    {
        var reader = new FieldReader(source);
        var config = new CompactionConfig(reader.ReadFlag(), reader.ReadInt64(), reader.ReadInt64());
        return reader.IsWhole ? config : null;
    }

    public void Write(ref FieldWriter writer)
    {
        writer.Write(HasRetention ? (byte)1 : (byte)0);
        writer.Write(TombstoneRetentionMs);
        writer.Write(LagMs);
    }
}

/// <summary>How far a partition is compacted.</summary>
/// <param name="CompactedBefore">Compaction has run for the offsets before this one.</param>
/// <param name="ExpiredBefore">The tombstones before this offset are removed.</param>
/// <param name="ExpiringBefore">The tombstones before this offset are the next to be removed.</param>
/// <param name="ExpiringSinceUs">The time of the compaction that removed the values before those tombstones.</param>
internal readonly record struct CompactionProgress(
    long CompactedBefore, long ExpiredBefore, long ExpiringBefore, long ExpiringSinceUs)
{
    /// <summary>A time that no compaction has. It marks a partition that retention has thinned instead.</summary>
    private const long ThinnedUs = -1;

    /// <summary>The offset up to which retention has thinned the partition, or 0.</summary>
    public long Front => ExpiringSinceUs == ThinnedUs ? ExpiringBefore : 0;

    /// <summary>The ids of removed messages expire like those of tombstones.</summary>
    public CompactionProgress WithFront(long front) => new(CompactedBefore, Math.Max(ExpiredBefore, front), front, ThinnedUs);
}

/// <summary>The last messages of a partition, which were stored without compaction and are not in the key index.</summary>
/// <param name="From">The first offset. Only earlier ones are in <see cref="Indexes.LiveOffsets"/>.</param>
/// <param name="HeldFrom">The offset from which the keys of new messages are held, so that the leader need not read them.</param>
internal sealed record UnindexedTail(long From, long HeldFrom = long.MaxValue)
{
    /// <summary>Keys are held once at most this many stable offsets remain; replicated.</summary>
    public const int HoldDistance = 16_384;

    /// <summary>More held keys are dropped, because a single entry indexes them all; replicated.</summary>
    public const int HeldKeysMax = 65_536;

    public bool HoldsKeys => HeldFrom != long.MaxValue;
}
