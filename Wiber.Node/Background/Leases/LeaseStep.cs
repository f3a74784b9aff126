using Wiber.Client.Api.Groups;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Queues;
using Wiber.Node.Broker.Queues.State;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Leases;

/// <summary>
/// Work that a <see cref="LeaseExchange"/> needs done. The caller does it and sets the step's properties. If the work fails or
/// is rejected, the caller abandons the exchange.
/// </summary>
internal abstract record LeaseStep
{
    /// <summary>Passes a command to <see cref="QueueDispatcher.TryBegin"/>, and proposes the result.</summary>
    public sealed record Dispatch(ExchangeJobs Command, bool IsRepeated) : LeaseStep
    {
        /// <summary>The outlook that the dispatcher was given.</summary>
        public QueueOutlook? Outlook { get; set; }

        /// <summary>Null if there was no command to propose.</summary>
        public QueueOutcome? Outcome { get; set; }
    }

    /// <summary>Proposes a command that leases no jobs.</summary>
    public sealed record Propose(ExchangeJobs Command) : LeaseStep
    {
        public QueueOutcome? Outcome { get; set; }
    }

    /// <summary>Waits until the queue or one of its topics changes.</summary>
    /// <param name="Topics">The member's topics.</param>
    /// <param name="Seen">Only entries after this one end the wait.</param>
    /// <param name="TimeoutMs">The longest wait.</param>
    /// <param name="IsYielding">Whether the member leaves the available jobs to other requests.</param>
    public sealed record Wait(IReadOnlyList<string> Topics, LogIndex Seen, int TimeoutMs, bool IsYielding) : LeaseStep;

    /// <summary>Checks that the member can store dead letters in a topic.</summary>
    public sealed record CheckDeadTopic(string DeadTopic) : LeaseStep
    {
        /// <summary>Why it cannot, or null.</summary>
        public string? Error { get; set; }
    }

    /// <summary>Stores dead letters concurrently.</summary>
    public sealed record StoreLetters(IReadOnlyList<FailedMessage> Messages) : LeaseStep
    {
        public IReadOnlyList<LetterOutcome> Outcomes { get; set; } = [];
    }
}

/// <summary>The outcome of storing a dead letter. Both values are null if its message no longer exists.</summary>
/// <param name="Position">Where the letter is, or null.</param>
/// <param name="Error">Why the dead-letter topic rejected it, or null. The letter may be in the fallback topic.</param>
internal readonly record struct LetterOutcome(DeadLetterPlace? Position, string? Error)
{
    /// <summary>The shortest backoff after a rejection, which usually lasts until an operator acts.</summary>
    public const int BackoffMsMin = 10_000;

    public bool IsRejected => Position is null && Error is not null;
}

/// <summary>A message whose processing failed.</summary>
/// <param name="Group">The consumer group.</param>
/// <param name="Partition">The message's partition.</param>
/// <param name="Attempt">The last attempt.</param>
/// <param name="Count">The number of attempts.</param>
internal sealed record FailedMessage(string Group, TopicPartition Partition, GroupAttempt Attempt, int Count);
