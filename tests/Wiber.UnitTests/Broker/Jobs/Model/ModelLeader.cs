using Wiber.Node.Background;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;

namespace Wiber.UnitTests.Broker.Jobs.Model;

/// <summary>Runs the <see cref="StartDeadlineJob"/> of one leader, which sees only the time of its own rounds pass.</summary>
internal sealed class ModelLeader
{
    private readonly ModelNode _node;
    private readonly StartDeadlineJob _job;
    private long _elapsedUs;

    public ModelLeader(ModelNode node)
    {
        _node = node;
        _job = new StartDeadlineJob(
            node.Broker, () => new Term(1), () => IsAtReserve, () => new ElapsedTime(_elapsedUs), () => new Timestamp(node.WallUs));
    }

    public bool IsAtReserve { get; set; }

    /// <summary>The time that each of its batches takes.</summary>
    public long CommitMs { get; init; }

    /// <summary>Receives each applied entry: its command, or null for a letter, and its outcome.</summary>
    public Action<EnforceDeadline?, ApplyOutcome>? Applied { get; init; }

    /// <summary>Called before the time of a commit passes.</summary>
    public Action? Committing { get; init; }

    /// <summary>Lets time pass, and then runs rounds until the job is idle, or until it has applied a number of batches.</summary>
    public void Run(long afterMs, int batchesMax = int.MaxValue)
    {
        Wait(afterMs);
        do
        {
            foreach (ProposalBatch batch in _job.Run(_elapsedUs / 1_000))
            {
                if (batchesMax-- == 0)
                {
                    return;
                }

                batch.Submit(Apply, resume: () => { });
                Committing?.Invoke();
                Wait(CommitMs);
            }
        }
        while (_job.IntervalMs == 0);
    }

    public void Wait(long ms)
    {
        _elapsedUs += ms * 1_000;
        _node.Log.TimestampUs += ms * 1_000;
    }

    private bool Apply(IReadOnlyList<PendingProposal> proposals)
    {
        foreach (PendingProposal pending in proposals)
        {
            LogEntry entry = _node.Log.Append(pending.Proposal);
            ApplyOutcome outcome = _node.Apply(entry);
            BrokerCommand? command = null;
            Assert.True(entry.Kind != EntryKind.Command || BrokerCommand.TryDecode(entry.Body.Span, out command));
            Applied?.Invoke((EnforceDeadline?)command, outcome);
            pending.End(new ProposalResult(ProposalStatus.Applied, outcome));
        }

        return true;
    }
}
