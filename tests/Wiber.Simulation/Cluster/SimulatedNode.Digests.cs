using System.Runtime.CompilerServices;
using Wiber.Node.Background;
using Wiber.Node.Background.Digests;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Simulation.Checks;
using Wiber.Simulation.Runs;

namespace Wiber.Simulation.Cluster;

// The comparison of state digests, and the fault that it detects.
internal sealed partial class SimulatedNode
{
    /// <summary>Low enough that runs have several slices.</summary>
    private const int DigestRowsPerSlice = 64;

    private const int EntriesPerDigestCheck = 16;

    private TopicState? _altered;

    public DigestJob Digests => Runtime.Health.Digests;

    public bool ReportsDispute => Digests.IsDisputed && _lanes.Any(lane => lane.FailingJobs.Contains(Digests.Name));

    /// <summary>Changes a topic's retention in this node's memory only.</summary>
    public void AlterRetention(string name, long retentionMessages)
    {
        TopicState topic = StateOf(Broker).Topics.Find(name)!;
        _altered = topic;
        topic.Alter(topic.Config with { RetentionMessages = retentionMessages }, AppliedIndex);
        _world.WasStateAltered = true;
        _world.Trace.Line(Name, $"keeps {retentionMessages} messages of {name} in its altered state");
    }

    public void CheckProposals(ProposalBatch batch)
    {
        if (_altered is { } altered
            && batch.Proposals is [{ Kind: EntryKind.Command } only]
            && BrokerCommand.TryDecode(only.Record.Span.Slice(LogRecordHeader.Bytes, only.BodyBytes), out BrokerCommand? command)
            && command is TrimPartitions trim)
        {
            Check.That(trim.Beginnings.All(each => each.Topic != altered.Number), $"{Name} runs retention on its altered state");
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_state")]
    private static extern ref AppliedState StateOf(MessageBroker broker);

    void IPeers.PollDigests(Member member, PeerDigestsRequest request, Action<PeerDigests?> onEnd)
    {
        Check.That(!Digests.IsDiverged || _altered is not null || _checker.IsForked, $"{Name} was outvoted although its state was not altered");
        After(_world.Random.Next(_world.Plan.DelayUsMax), () =>
        {
            Check.That(!Digests.IsDisputed || _world.WasStateAltered || _checker.IsForked, $"{Name} disputes a state although none was altered");
            PeerDigests? report = Calls.Connect(this, member.Id)?.Runtime.Health.Health.ReportDigests(request);
            _world.Tally.Add("digests reported", report?.Digests.Count ?? 0);
            After(_world.Random.Next(_world.Plan.DelayUsMax), () =>
                onEnd(report is not null && _world.Mutant == Mutant.DigestsIgnored ? report with { Version = 0 } : report));
        });
    }

    /// <summary>The job compares some slices at some entries. This compares the whole state, so it finds a false alarm sooner.</summary>
    private void CheckDigest()
    {
        // A mutant must be found by the check that it is for.
        if (_world.Mutant == Mutant.None && !_checker.IsForked && Broker.AppliedIndex.Value % EntriesPerDigestCheck == 0)
        {
            long hash = StateDigest.Of(StateOf(Broker), 0, int.MaxValue).Hash;
            Check.That(
                _world.Digests.TryAdd(Broker.AppliedIndex, hash) || _world.Digests[Broker.AppliedIndex] == hash,
                $"{Name}: its digest after entry {Broker.AppliedIndex} differs from an earlier one");
        }
    }
}
