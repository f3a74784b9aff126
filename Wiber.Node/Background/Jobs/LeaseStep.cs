using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups.State;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Raft;

namespace Wiber.Node.Background.Jobs;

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

    /// <summary>Runs the steps that store records or dead letters.</summary>
    public sealed record Write(IEnumerable<QueueStep> Steps) : LeaseStep;
}
