using Wiber.Fixtures.Broker;
using Wiber.Node.Background.Jobs;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Jobs;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Clock;
using Wiber.Simulation.StateStore;
using Wiber.UnitTests.Broker.Jobs;

namespace Wiber.UnitTests.Background;

/// <summary>The schedule of a long poll that gets no job, in simulated time. The member's session timeout is 10 s.</summary>
public sealed class LeaseExchangeTests
{
    [Theory]
    [InlineData(2_500, 0, new[] { 1_000, 1_000, 500 })]
    [InlineData(1_000, 300, new[] { 301, 699 })]
    [InlineData(60_000, 0, new[] { 1_000, 1_000, 1_000, 1_000, 1_000 })]
    public void A_poll_wakes_after_a_backoff_and_ends_at_its_deadline_or_half_its_session(int waitMs, int dueMs, int[] expected)
    {
        var queue = new QueueBench("m");
        ExchangeJobs poll = queue.Command("m") with { Max = 1 };
        QueueOutlook outlook = queue.Groups.Groups.Jobs.Foresee(poll, default, out _)!;
        MessageBroker broker = TestBroker.Open(new MemoryBrokerStore(), new TestLog());
        var exchange = new LeaseExchange(broker, new FailingWorkers(broker.Groups, () => true), caller: null!, poll, [], outlook, waitMs);
        var waits = new List<int>();

        for (long nowMs = 0; exchange.Next(new(nowMs * 1_000), new(nowMs * 1_000)) is { } step; nowMs = waits.Sum())
        {
            if (step is LeaseStep.Dispatch dispatch)
            {
                dispatch.Outlook = outlook with { NextDue = nowMs < dueMs ? new Timestamp((long)dueMs * 1_000) : null };
            }
            else
            {
                waits.Add(Assert.IsType<LeaseStep.Wait>(step).TimeoutMs);
            }
        }

        Assert.Equal(expected, waits);
    }
}
