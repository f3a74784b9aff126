using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;

namespace Wiber.Node.Broker.Transactions;

/// <summary>The result of a <see cref="TransactionCommand"/>.</summary>
/// <param name="Status">Whether it succeeded.</param>
/// <param name="Producer">If it succeeded, the epoch that the producer continues with.</param>
internal sealed record TransactionOutcome(TransactionStatus Status, ProducerEpoch Producer)
{
    /// <summary>The reason for <see cref="TransactionStatus.GroupRejected"/>.</summary>
    public GroupStatus GroupProblem { get; init; }
}

/// <summary>The numbers go into <see cref="RollingHash"/>: never change one.</summary>
internal enum TransactionStatus
{
    Done = 0,

    /// <summary>The transactional id is unknown, or has another producer id.</summary>
    UnknownProducer = 1,

    /// <summary>The transactional id has another epoch.</summary>
    Fenced = 2,

    /// <summary>No transaction is open, or it ended with the other outcome.</summary>
    InvalidState = 3,

    TooManyIds = 4,

    TooLarge = 5,

    GroupRejected = 6,
}
