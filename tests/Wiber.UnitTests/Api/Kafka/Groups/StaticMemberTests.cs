using Wiber.Fixtures;
using Wiber.Node.Api.Kafka.Groups;
using Wiber.Node.Api.Kafka.Protocol;

namespace Wiber.UnitTests.Api.Kafka.Groups;

/// <summary>
/// The only client with an instance id is never fenced, and joins in the end. Clients restart, leave and fall silent, while writes
/// fail and leaders change.
/// </summary>
public sealed class StaticMemberTests
{
    [Fact]
    public void No_restart_or_failover_fences_the_only_client_of_an_instance_id()
    {
        for (int seed = 0; seed < SeededSearch.Scale(1_000); seed++)
        {
            var random = new Random(seed);
            var bench = new CoordinatorBench();
            StaticClient[] clients = [.. Enumerable.Range(0, random.Next(1, 4)).Select(number => new StaticClient(bench, $"seed{seed}-{number}"))];
            for (int step = 0; step < 100; step++)
            {
                StaticClient client = clients[random.Next(clients.Length)];
                Action action = random.Next(16) switch
                {
                    0 => () => client.Restart(topics: random.Next(2) == 0 ? "t" : "t u"),
                    1 => client.Leave,
                    2 => () => bench.IsStuck = random.Next(2) == 0,
                    3 => () => FailOver(bench),
                    4 => () => bench.Pass(random.Next(4) == 0 ? 6_000 : CoordinatedGroup.GatheringMs),
                    _ => client.Step,
                };
                action();
            }

            bench.IsStuck = false;
            for (int step = 0; step < 20; step++)
            {
                bench.Pass(CoordinatedGroup.GatheringMs);
                Array.ForEach(clients, client => client.Step());
            }

            Assert.All(clients, client => Assert.True(client.IsAssigned, $"seed {seed}"));
        }
    }

    private static void FailOver(CoordinatorBench bench)
    {
        bench.Group.Close(KafkaError.NotCoordinator);
        bench.ChangeLeader();
    }

    private sealed class StaticClient(CoordinatorBench bench, string instance)
    {
        private string _id = "";
        private string _topics = "t";
        private int _generation;
        private Task<JoinGroupResponse>? _join;
        private Task<SyncGroupResponse>? _sync;

        public bool IsAssigned { get; private set; }

        public void Restart(string topics) => (_id, _topics, _join, _sync, IsAssigned) = ("", topics, null, null, false);

        public void Leave()
        {
            bench.Leave("", instance);
            Restart(_topics);
        }

        public void Step()
        {
            if (_join is { IsCompleted: true })
            {
                JoinGroupResponse joined = _join.Now();
                _join = null;

                // The coordinator sends a success only under this condition.
                if (Succeeds((KafkaError)joined.ErrorCode) && bench.Group.SurvivesFailover(joined.MemberId))
                {
                    (_id, _generation) = (joined.MemberId, joined.GenerationId);
                    _sync = bench.Sync(joined, instance);
                }
            }
            else if (_sync is { IsCompleted: true })
            {
                IsAssigned = Succeeds((KafkaError)_sync.Now().ErrorCode);
                _sync = null;
            }
            else if (IsAssigned)
            {
                IsAssigned = Succeeds(bench.Beat(_id, _generation, instance));
            }
            else if (_sync is null)
            {
                _join ??= bench.Join(_id, instance, _topics);
            }
        }

        private bool Succeeds(KafkaError error)
        {
            Assert.True(error != KafkaError.FencedInstanceId, $"{instance} is fenced");
            _id = error == KafkaError.UnknownMemberId ? "" : _id;
            return error == KafkaError.None;
        }
    }
}
