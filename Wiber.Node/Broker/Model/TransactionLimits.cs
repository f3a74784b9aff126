namespace Wiber.Node.Broker.Model;

/// <summary>The limits of transactions. All are replicated, except <see cref="HeldKeysMax"/>.</summary>
internal static class TransactionLimits
{
    /// <summary>Transactional ids in the cluster.</summary>
    public const int IdsMax = 50_000;

    /// <summary>The length of a transactional id, in UTF-8.</summary>
    public const int IdBytesMax = 1_024;

    /// <summary>A transactional id that was not used for this long is removed.</summary>
    public const long IdleUs = 7L * 24 * 60 * 60 * 1_000_000;

    /// <summary>The offset ranges of one transaction. Only another writer of the same partition starts a new range.</summary>
    public const int RangesMax = 100_000;

    /// <summary>
    /// The aborted ranges of all partitions, at 24 bytes each. Those of open transactions count too, because an abort cannot be
    /// rejected.
    /// </summary>
    public const int RangesOfAllMax = 2_000_000;

    /// <summary>The encoded size of the group offsets of one transaction.</summary>
    public const int StagedBytesMax = 4 * 1024 * 1024;

    /// <summary>The same, of all open transactions.</summary>
    public const int StagedBytesOfAllMax = 32 * 1024 * 1024;

    /// <summary>The partitions of all open transactions, beyond which none can be added in advance.</summary>
    public const int PartitionsOfAllMax = 1_000_000;

    /// <summary>
    /// The <c>HeldKeys</c> of all partitions, above which the leader aborts the oldest transaction that holds any.
    /// </summary>
    public const int HeldKeysMax = 2_000_000;
}
