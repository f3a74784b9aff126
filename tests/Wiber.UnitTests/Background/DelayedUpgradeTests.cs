using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Client.Messages;
using Wiber.Fixtures.Broker;
using Wiber.Node.Background;
using Wiber.Node.Background.Delays;
using Wiber.Node.Background.DiskSpace;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Node.Raft;
using Wiber.Node.Replica;
using Wiber.Protocol.Api;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Background;

/// <summary>A delayed message without an id arrives once, although the cluster version changes its generated id.</summary>
public sealed class DelayedUpgradeTests
{
    private const string Target = "later";

    private static readonly PlannedDelivery Planned = new() { Topic = Target, Time = DateTimeOffset.UnixEpoch.AddSeconds(1) };

    private readonly TestLog _log = new() { InitialVersion = ClusterVersion.Kafka };
    private readonly MessageBroker _broker;
    private readonly DelayedDeliveryJob _job;
    private readonly LogIndex _waiting;

    public DelayedUpgradeTests()
    {
        _broker = TestBroker.Open(new MemoryBrokerStore(), _log);
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Kafka, LogIndex.Zero));
        _log.AppendTopic(Target);
        _log.AppendTopic(PlannedDelivery.WaitingTopic);
        _waiting = _log.AppendMessages(PlannedDelivery.WaitingTopic, new TestMessage("x") { Headers = [.. Planned.ToHeaders()] }).Index;
        _broker.ApplyAll(_log);
        _job = new DelayedDeliveryJob(
            _broker,
            () => new ReplicaStatus(Role.Leader, _log.Term, null, default, _log.LastIndex, default, 0, [], Membership.Unknown, default, false),
            new DelayedDelivery(() => new CalendarReading(new(2_000_000), IsAgreed: true), () => { }),
            new DiskBudget(),
            NullLogger.Instance);
    }

    [Fact]
    public void A_delivery_that_is_repeated_after_the_upgrade_is_a_duplicate()
    {
        _log.AppendMessages(Target, new TestMessage("x") { Id = $"{_waiting}.0" });
        Upgrade();

        Assert.Equal(["x"], Deliver());
    }

    [Fact]
    public void A_message_whose_renewal_was_interrupted_shares_its_id_with_the_copy()
    {
        var id = new MessageHeader(PlannedDeliveryHeaders.Id, $"{_waiting}.0");
        _log.AppendMessages(PlannedDelivery.WaitingTopic, new TestMessage("x") { Headers = [.. Planned.ToHeaders(), id] });
        Upgrade();

        Assert.Equal(["x"], Deliver());
    }

    [Fact]
    public void A_mirrored_message_with_the_same_id_and_payload_does_not_replace_the_delivery()
    {
        _log.AppendMessages(Target, new TestMessage("x") { Id = $"{_waiting}.0", Headers = [new MessageHeader("mirror", "a")] });
        Upgrade();

        Assert.Equal(["x", "x"], Deliver());
    }

    [Fact]
    public void Nothing_is_delivered_before_the_upgrade() => Assert.Empty(Deliver());

    private void Upgrade()
    {
        _log.AppendCommand(new RaiseVersion(ClusterVersion.Baseline, LogIndex.Zero));
        _broker.ApplyAll(_log);
    }

    private string[] Deliver()
    {
        AppendWithUnknownOutcome(_job.Run(0));
        _broker.ApplyAll(_log);
        return _broker.Read(Target, 0, 0, 10, 1024).Payloads();
    }

    private void AppendWithUnknownOutcome(IEnumerable<ProposalBatch> batches)
    {
        foreach (ProposalBatch batch in batches)
        {
            batch.Submit(Append, () => { });
        }
    }

    private bool Append(IReadOnlyList<PendingProposal> group)
    {
        foreach (PendingProposal pending in group)
        {
            _log.Append(pending.Proposal);
            pending.End(new ProposalResult(ProposalStatus.OutcomeUnknown));
        }

        return true;
    }
}
