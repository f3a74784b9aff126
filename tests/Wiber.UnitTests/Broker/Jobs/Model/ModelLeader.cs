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
        _job = new StartDeadlineJob(node.Broker, () => new Term(1), () => new ElapsedTime(_elapsedUs), () => new Timestamp(node.WallUs));
    }

    /// <summary>Receives each applied entry: its command, or null for a letter, and its outcome.</summary>
    public Action<EnforceDeadline?, ApplyOutcome>? Applied { get; init; }

    /// <summary>Lets time pass, and then runs rounds until the job is idle, or until it has applied a number of batches.</summary>
    public void Run(long afterMs, int batchesMax = int.MaxValue)
    {
        _elapsedUs += afterMs * 1_000;
        _node.Log.TimestampUs += afterMs * 1_000;
        do
        {
            foreach (ProposalBatch batch in _job.Run(_elapsedUs / 1_000))
            {
                if (batchesMax-- == 0)
                {
                    return;
                }

                batch.Submit(Apply, resume: () => { });
            }
        }
        while (_job.IntervalMs == 0);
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
