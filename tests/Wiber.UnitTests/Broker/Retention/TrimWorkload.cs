using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.StateMachine;
using Wiber.Simulation.StateStore;

namespace Wiber.UnitTests.Broker.Retention;

/// <summary>Fills a log as real clients and the retention of a leader do: a mixed workload, and trims that come late.</summary>
internal static class TrimWorkload
{
    public static void Append(TestLog log, int seed, int rounds)
    {
        var random = new Random(seed);
        MessageBroker leader = TestBroker.Open(new MemoryBrokerStore(), log);
        for (int round = 0; round < rounds; round++)
        {
            RandomWorkload.Append(log, random.Next(), random.Next(1, 40));
            leader.ApplyAll(log);
            ulong last = (ulong)random.NextInt64((long)leader.AppliedIndex.Value + 1);
            if (leader.PlanRemoval(log, new(last)) is { } trim)
            {
                RandomWorkload.Append(log, random.Next(), random.Next(4));
                log.AppendCommand(trim);
            }
        }
    }
}
