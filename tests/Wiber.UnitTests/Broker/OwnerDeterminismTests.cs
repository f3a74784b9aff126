using Microsoft.Extensions.Logging.Abstractions;
using Wiber.Fixtures.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Broker.StateStore.Sqlite;
using Wiber.Simulation.StateStore;
using Wiber.UnitTests.Broker.Groups;

namespace Wiber.UnitTests.Broker;

/// <summary>
/// Goal: owners and their usage depend only on the log, and no owner outlasts its resource. Method: random owner commands among
/// those of topics and groups, applied once without interruption and once with restarts and snapshots.
/// </summary>
public sealed class OwnerDeterminismTests : IDisposable
{
    private const int Entries = 1_500;
    private const int EntriesPerInterruption = 250;

    private static readonly string[] Teams = ["shop", "billing"];
    private static readonly string[] Names = ["a", "b", "c", "d", "workers", "audit", "g", "queue"];
    private static readonly OwnedResource[] Claimed = [OwnedResource.Topics, OwnedResource.Groups, OwnedResource.TransactionalIds];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wiber-owners-");
    private readonly TestLog _log = new();

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Restarts_and_snapshots_make_no_difference()
    {
        MessageBroker reference = TestBroker.Open(new MemoryBrokerStore(), _log);
        var workload = new GroupWorkload(_log, seed: 1);
        var random = new Random(2);
        long[] hashes = new long[Entries];
        for (int i = 0; i < Entries; i++)
        {
            reference.Apply(i % 3 == 0 ? _log.AppendCommand(Draw(random)) : workload.Append(reference));
            hashes[i] = reference.Owners.Hash;
            AssertUsage(reference);
        }

        using SqliteBrokerStore first = Open("n1");
        using SqliteBrokerStore second = Open("n2");
        SqliteBrokerStore store = first;
        MessageBroker broker = TestBroker.Open(store, _log);
        for (int i = 0; i < Entries; i++)
        {
            broker.Apply(_log[i]);
            if ((i + 1) % EntriesPerInterruption == 0)
            {
                broker.Checkpoint(store);
                broker = TestBroker.Open(store, _log);
            }

            if (i + 1 == Entries / 2)
            {
                store = second;
                broker = TestBroker.Open(store, _log);
                Assert.True(broker.Install(first.TakeSnapshot()));
            }

            Assert.Equal(hashes[i], broker.Owners.Hash);
            AssertUsage(broker);
        }

        Assert.Equal(reference.Applied, broker.Applied);
        Assert.InRange(hashes.Distinct().Count(), 30, Entries);
    }

    private static BrokerCommand Draw(Random random)
    {
        string team = Teams[random.Next(Teams.Length)];
        string name = Names[random.Next(Names.Length)];
        long? max = random.Next(3) == 0 ? null : random.Next(1, 100);
        return random.Next(20) switch
        {
            0 => new ReleaseTransactions(team),
            1 => new RevokeToken(team, []),
            2 => new SetQuotas(team, [(Claimed[random.Next(Claimed.Length)], max)]),
            < 6 => new InitTransactions(name, ProducerEpoch.None, 60_000),
            _ => new ClaimResource(team, Claimed[random.Next(Claimed.Length)], name, (ClaimKind)random.Next(5)),
        };
    }

    private static void AssertUsage(MessageBroker broker)
    {
        foreach (string team in Teams)
        {
            Assert.DoesNotContain(Claimed, kind => broker.Owners.List(team, kind).Any(name => !broker.Contains(kind, name)));
            Assert.Equal(
                broker.Owners.List(team, OwnedResource.Topics).Sum(topic => (long)broker.FindTopic(topic)!.Partitions.Count),
                broker.Owners.Count(team, OwnedResource.Partitions));
        }
    }

    private SqliteBrokerStore Open(string node) => SqliteBrokerStore.Open(
        Path.Combine(_folder.CreateSubdirectory(node).FullName, "broker.db"),
        new BrokerStoreIdentity("wiber", node),
        _log.LastIndex,
        NullLogger.Instance);
}
