using System.Collections.Concurrent;
using System.Globalization;
using Confluent.Kafka;
using Wiber.Client.Configuration;
using Wiber.Testing;
using Wiber.Testing.Faults;

namespace Wiber.KafkaTests;

/// <summary>
/// No consumer stops because it restarted during a failover. There is a group of two for static and for dynamic members of each
/// protocol. <c>WIBER_KAFKA_FAILOVERS</c> makes the test longer, and <c>WIBER_KAFKA_SEED</c> repeats its choices.
/// </summary>
public sealed class MemberRestartTests(MemberRestartTests.Nodes nodes, ITestOutputHelper output) : IClassFixture<MemberRestartTests.Nodes>
{
    /// <summary>The successor of a crashed member waits this long for its partitions.</summary>
    private const int SessionTimeoutMs = 3_000;

    private const int MembersPerGroup = 2;

    private static readonly FaultKind[] Faults = [FaultKind.CutLeader, FaultKind.KillLeader, FaultKind.SuspendLeader, FaultKind.CutAll];

    [Fact]
    public async Task No_member_stops_if_it_restarts_during_a_failover()
    {
        int failovers = Setting("WIBER_KAFKA_FAILOVERS") ?? Faults.Length;
        int seed = Setting("WIBER_KAFKA_SEED") ?? Random.Shared.Next();
        output.WriteLine($"seed {seed}");
        var random = new Random(seed);
        var faults = new FaultInjector(nodes.Cluster, seed, (_, _) => Task.CompletedTask);
        string topic = await nodes.CreateTopicAsync(MembersPerGroup);
        var config = new ProducerConfig { BootstrapServers = nodes.Bootstrap, EnableIdempotence = true };
        using IProducer<Null, int> producer = new ProducerBuilder<Null, int>(config).SetLogHandler((_, _) => { }).Build();
        Member[] members =
        [
            .. from protocol in Enum.GetValues<GroupProtocol>()
               from kind in (string[])["static", "dynamic"]
               from number in Enumerable.Range(0, MembersPerGroup)
               select new Member(topic, Configure(protocol, kind, number)),
        ];
        try
        {
            await ExpectProgressAsync(round: 0);
            for (int round = 1; faults.Leaders.Count <= failovers; round++)
            {
                Task fault = faults.DoAsync(Faults[round % Faults.Length]);

                // Most restarts come before the election, while the old leader still holds its role.
                Task[] restarts =
                [
                    .. members.Chunk(MembersPerGroup).Select(group => group[random.Next(group.Length)].RestartAsync(
                        delayMs: random.Next(random.Next(3) == 0 ? 1_500 : 150), crashes: random.Next(2) == 0)),
                ];
                await Task.WhenAll([fault, .. restarts]);
                await ExpectProgressAsync(round);
            }
        }
        finally
        {
            output.WriteLine($"{faults.Leaders.Count - 1} failovers; faults: {string.Join(", ", faults.Counts)}");
            await Task.WhenAll(members.Select(member => member.StopAsync(crashes: true)));
        }

        async Task ExpectProgressAsync(int round)
        {
            await Task.WhenAll(Enumerable.Range(0, MembersPerGroup)
                .Select(partition => producer.ProduceAsync(new TopicPartition(topic, partition), new() { Value = round })));
            await TestCluster.WaitUntilAsync(
                () =>
                {
                    Assert.DoesNotContain(members, member => member.FatalError is not null);
                    return Task.FromResult(members.All(member => member.HasPartition) && members.Chunk(MembersPerGroup)
                        .All(group => group.SelectMany(member => member.PartitionsAt(round)).Distinct().Count() == MembersPerGroup));
                },
                $"the messages of round {round}",
                () => Task.FromResult(string.Join<Member>('\n', members)));
        }
    }

    private static int? Setting(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private ConsumerConfig Configure(GroupProtocol protocol, string kind, int number) => new()
    {
        BootstrapServers = nodes.Bootstrap,
        GroupId = $"{protocol}-{kind}",
        GroupProtocol = protocol,
        GroupInstanceId = kind == "static" ? $"pod-{number}" : null,
        AutoOffsetReset = AutoOffsetReset.Earliest,
        SessionTimeoutMs = protocol == GroupProtocol.Classic ? SessionTimeoutMs : null,
        HeartbeatIntervalMs = protocol == GroupProtocol.Classic ? SessionTimeoutMs / 6 : null,
        ReconnectBackoffMaxMs = 500,

        // librdkafka does not repeat a first metadata request whose node dies, and joins only after the next refresh.
        TopicMetadataRefreshIntervalMs = 10_000,
        Debug = "cgrp,metadata",
    };

    public sealed class Nodes : KafkaNodes
    {
        protected override TestTiming Timing => TestTiming.Product;

        protected override LimitOptions Limits => new() { KafkaSessionTimeoutMsMax = SessionTimeoutMs };
    }

    /// <summary>One consumer after the other with the same settings, on a thread of its own.</summary>
    private sealed class Member
    {
        private const int LogLinesMax = 50;

        private readonly ConcurrentQueue<string> _log = new();
        private readonly string _topic;
        private readonly ConsumerConfig _config;
        private readonly int[] _rounds = [.. Enumerable.Repeat(-1, MembersPerGroup)];
        private Task _run;
        private volatile bool _isStopping;
        private volatile bool _crashes;
        private volatile bool _hasPartition;

        public Member(string topic, ConsumerConfig config)
        {
            (_topic, _config) = (topic, config);
            _run = Start();
        }

        public Error? FatalError { get; private set; }

        public bool HasPartition => _hasPartition;

        /// <summary>The partitions from which it has received a round's message.</summary>
        public IEnumerable<int> PartitionsAt(int round) => _rounds.Index().Where(each => each.Item == round).Select(each => each.Index);

        public async Task RestartAsync(int delayMs, bool crashes)
        {
            await Task.Delay(delayMs);
            await StopAsync(crashes);
            (_isStopping, _hasPartition) = (false, false);
            _run = Start();
        }

        public Task StopAsync(bool crashes)
        {
            (_crashes, _isStopping) = (crashes, true);
            return _run;
        }

        public override string ToString() =>
            $"{_config.GroupId} {_config.GroupInstanceId}: assigned {HasPartition}, rounds {string.Join(',', _rounds)}, {FatalError}\n"
            + string.Join('\n', _log);

        private Task Start() => Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        private void Run()
        {
            using IConsumer<Null, int> consumer = new ConsumerBuilder<Null, int>(_config)
                .SetErrorHandler((_, error) => Note(error))
                .SetLogHandler((_, line) => Log(line.Message))
                .Build();
            consumer.Subscribe(_topic);
            while (!_isStopping && FatalError is null)
            {
                Guard(() =>
                {
                    if (consumer.Consume(50) is { } result)
                    {
                        _rounds[result.Partition.Value] = result.Message.Value;
                    }

                    _hasPartition = consumer.Assignment.Count > 0;
                });
            }

            // Disposing without closing sends no request, like a crash. With KIP-848, it takes 45 s if a commit is in flight.
            if (!_crashes)
            {
                Guard(consumer.Close);
            }
        }

        private void Log(string line)
        {
            if (line.Contains("GET_ASSIGNMENT", StringComparison.Ordinal))
            {
                return;
            }

            _log.Enqueue($"{Environment.TickCount64} {line}");
            if (_log.Count > LogLinesMax)
            {
                _log.TryDequeue(out _);
            }
        }

        private void Guard(Action call)
        {
            try
            {
                call();
            }
            catch (KafkaException exception)
            {
                Note(exception.Error);
            }
        }

        private void Note(Error error)
        {
            if (error.IsFatal || error.Code is ErrorCode.Local_Fatal or ErrorCode.FencedInstanceId or ErrorCode.UnreleasedInstanceId)
            {
                FatalError ??= error;
            }
        }
    }
}
