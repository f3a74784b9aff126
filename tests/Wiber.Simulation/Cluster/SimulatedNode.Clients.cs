using System.Text;
using Wiber.Client.Messages;
using Wiber.Node.Api.Admission;
using Wiber.Node.Api.Problems;
using Wiber.Node.Api.Topics;
using Wiber.Node.Background.Writes;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Groups;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Simulation.Checks;

namespace Wiber.Simulation.Cluster;

// The requests of clients, after a protocol has decoded them.
internal sealed partial class SimulatedNode
{
    public SimulatedDispatcher Dispatcher { get; private set; } = null!;

    public Timestamp Timestamp => Synchronizer.Timestamp;

    /// <summary>Passes a client's proposal through the real admission. Returns false if the node is down or overloaded.</summary>
    public bool Propose(PendingProposal pending)
    {
        Problem? problem = null;
        if (!IsUp || (Core.Role == Role.Leader && !TryServe(() => problem = Admit(pending.Proposal))))
        {
            return false;
        }

        if (problem is null)
        {
            return Offer(new Proposed(pending));
        }

        _world.Tally.Add($"rejected by admission: {problem.Code}");
        _world.Trace.Line(Name, $"rejects a proposal: {problem.Detail}");
        (pending as RejectableProposal)?.IsRejected = !IsTransient(problem);
        pending.End(new ProposalResult(ProposalStatus.Overloaded));
        return true;
    }

    /// <summary>Returns the member's assignment, or null if its session has ended.</summary>
    public MemberAssignment? Heartbeat(string group, string member, LogIndex joinedAt)
    {
        MemberAssignment? assignment = Broker.Groups.FindAssignment(group, member);
        if (assignment?.Member.JoinedAt != joinedAt)
        {
            return null;
        }

        Runtime.Delivery.Sessions.NoteHeard(group, member);
        return assignment;
    }

    private Problem? Admit(Proposal proposal)
    {
        (AdmissionControl admission, EncodedBatch batch) = (Runtime.Delivery.Admission, new(proposal, LargestPayloadBytes: 0));
        if (proposal.Kind == EntryKind.Messages && MessageBatchReader.TryOpen(batch.Body, out MessageBatchReader header, out _))
        {
            // A protocol's lookup of the topic can be outdated, so the state machine must still meet deleted topics and partitions.
            var destination = new BatchDestination(Encoding.ASCII.GetString(header.Topic), int.MaxValue, int.MaxValue);
            return RequireTransient(admission.CheckBatch(default, destination, batch) ?? admission.TakeDiskSpace(default, batch));
        }

        Check.That(BrokerCommand.TryDecode(batch.Body, out BrokerCommand? command), $"a client has sent an invalid command");
        return Admit(command!);
    }

    private Problem? Admit(BrokerCommand command)
    {
        // Release 0.8.0 admitted the worker of a queue without a policy like the member of any group.
        if (command is JoinGroup { IsQueue: true } join && _world.JoinsCreateQueue && Broker.Jobs.FindPolicy(join.Group) is null)
        {
            command = join with { IsQueue = false };
        }

        Problem? problem = null;
        try
        {
            Runtime.Delivery.Admission.RequireCommand(default, command);
        }
        catch (ProblemException exception)
        {
            problem = exception.Problem;
        }

        if (QueueAdmission.FindRejection(Broker, command) is { } status)
        {
            Check.That(problem?.Status == (int)status, $"{Name} does not reject {command} with {status}: {problem?.Detail}");
            return problem;
        }

        // A client may try settings that would break a queue.
        bool mayBeInvalid = problem is not null && QueueTopicRules.Check(Broker, default, command) is not null;
        return mayBeInvalid ? problem : RequireTransient(problem);
    }

    private static bool IsTransient(Problem problem) => problem.Status is 503 or 507;

    private Problem? RequireTransient(Problem? problem) => problem is null || IsTransient(problem)
        ? problem
        : throw new SimulationException($"{Name} permanently rejects a valid proposal: {problem.Detail}");
}
