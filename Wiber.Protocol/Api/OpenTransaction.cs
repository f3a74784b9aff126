namespace Wiber.Client.Api;

/// <summary>Represents a transaction that is neither committed nor aborted. Readers stop at its first message.</summary>
public sealed record OpenTransaction
{
    /// <summary>Gets the producer's transactional ID.</summary>
    public required string TransactionalId { get; init; }

    /// <summary>Gets the number that identifies this transaction among all others, including those of the same producer.</summary>
    public long Number { get; init; }

    /// <summary>Gets the time at which the transaction began.</summary>
    public DateTimeOffset Started { get; init; }

    /// <summary>Gets the time in milliseconds after which the leader aborts the transaction.</summary>
    public int TimeoutMs { get; init; }

    /// <summary>Gets the partitions that the transaction writes to.</summary>
    public required IReadOnlyList<TransactionPartition> Partitions { get; init; }

    /// <summary>Gets the consumer groups whose offsets the transaction commits.</summary>
    public required IReadOnlyList<string> Groups { get; init; }
}

/// <summary>Represents a partition of an <see cref="OpenTransaction"/>.</summary>
public sealed record TransactionPartition
{
    /// <summary>Gets the topic name.</summary>
    public required string Topic { get; init; }

    /// <summary>Gets the zero-based partition.</summary>
    public int Partition { get; init; }

    /// <summary>Gets the offset of the transaction's first message in the partition, or null if it has written none.</summary>
    public long? FirstOffset { get; init; }
}

/// <summary>Represents the response to <c>GET /v1/transactions</c>.</summary>
internal sealed record OpenTransactionList
{
    /// <summary>Gets the open transactions, the oldest first.</summary>
    public required IReadOnlyList<OpenTransaction> Transactions { get; init; }
}
