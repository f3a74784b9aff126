using Wiber.Client.Messages;
using Wiber.Client.Security;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;
using Wiber.Node.Raft;
using Wiber.Platform.Security;
using Wiber.Protocol.Messages;
using Wiber.Protocol.Security;

namespace Wiber.Fuzz.Corpus;

/// <summary>Valid log commands.</summary>
internal static class SampleCommands
{
    private static readonly TopicPartition Partition = new(1, 0);
    private static readonly ProducerEpoch Producer = new(1_000, 2);

    private static readonly ClassicMember KafkaMember =
        new("k1", "instance", "app", "10.0.0.7", 6_000, 300_000, new byte[] { 1, 2, 3 }, new byte[] { 0 });

    private static readonly CommitClassicOffsets KafkaCommit = new("billing", "k1", 3, [new PartitionOffset(Partition, 42, "half")]);

    /// <summary>At least one command of each type.</summary>
    public static IReadOnlyList<BrokerCommand> All { get; } =
    [
        new TrimLog(new LogIndex(7), [new PartitionCut(1, 0, new LogIndex(8), 40, 4096)]),
        new CreateTopic("orders", TopicConfig.Default with { Partitions = 4, RetentionMs = 1_000 }),
        new AlterTopic("orders", TopicConfig.Default),
        new DeleteTopic("orders"),
        new DeleteMessage(1, 0, 41),
        new TrimPartitions([new PartitionBeginning(1, 0, 5), new PartitionBeginning(2, 3, long.MaxValue)]),
        new TrimPartitions([new PartitionBeginning(1, 0, 5)]) { KeepsUnfinished = true },
        new TrimPartitions([new PartitionBeginning(1, 0, 5)]) { IsForLimits = true },
        new AlterTopic("jobs", TopicConfig.Default with { DeletesFinished = true }),
        new IndexKeys(1, 0, 5, 9, [(new KeyHash(1, 2, 3), new KeyPlace(0, 7, 20))]),
        new ReportSilence([(new LogIndex(4), 1_250)]),
        new JoinGroup("billing", "m1", "host 4711", 10_000, ["orders", "refunds"]),
        new LeaveGroup("billing", "m1", new LogIndex(12), LeaveReason.Left),
        new ReleasePartitions("billing", "m1", new LogIndex(12), 3, [new TopicPartition(1, 0)]),
        new CommitOffsets("billing", "m1", new LogIndex(12), [new PartitionOffset(new TopicPartition(1, 0), 42, "half")]),
        new ResetOffsets("billing", [new PartitionOffset(new TopicPartition(1, 0), 0)]),
        new DeleteGroup("billing"),
        new RaiseVersion(ClusterVersion.Newest, new LogIndex(7)),
        new ReserveProducerIds(),
        new Reclaim(),
        new RewindTime(7),
        new ExpireProducers(2, 1),
        new CompactPartitions([new CompactionStep(1, 0, 40, 20), new CompactionStep(2, 3, 7, 0)]),
        new CompleteRebalance("billing", 3, new ClassicGroup("consumer", "range", "k1", true, [KafkaMember])),
        new RemoveClassicMembers("billing", ["k1", "k2"]),
        new UpdateKafkaMember("billing", new KafkaProfile("k/1", "pod") { Pattern = "o.*" }, 0, 45_000, ["orders"], [new(0, 1)]),
        new ReplaceClassicMember("billing", "k0", KafkaMember),
        KafkaCommit,
        new ForgetOffsets("billing", [Partition]),
        new ExpireGroup("billing", 1_769_860_800_123_456),
        new JoinGroup("jobs", "m1", "host 4711", 10_000, ["orders"]) { IsQueue = true, StartsAtLatest = true },
        new ExchangeJobs("jobs", "m1", new LogIndex(12), new LogIndex(14))
        {
            Max = 5,
            IsolatesSuspects = true,
            Backoff = new RetryBackoff(100, 1_000),
            Results = [new JobResult(new JobId(Partition, 3), 2, JobResultKind.Acknowledged)],
            Failures = [new FailedAttempt(new JobId(Partition, 5), 3)],
            Scan = new JobScan(1, [new ScannedRange(0, 6, 10)], [new ScannedJobs(0, 6, 4, 77, 1)], 0),
        },
        new PauseGroup("jobs", true),
        new ExchangeJobs("jobs", "m1", new LogIndex(12), new LogIndex(14))
        {
            Results = [new JobResult(new JobId(Partition, 3), 1, JobResultKind.Postponed) { DelayMs = 500 }],
            Failures = [new FailedAttempt(new JobId(Partition, 5), 3) { Error = "no price" }],
            Scan = new JobScan(1, [new ScannedRange(0, 6, 10)], [], 0) { Gaps = [new ScannedRange(0, 6, 10)] },
        },
        new SteerJobs("jobs") { Cancelled = [new(Partition, 3)], Retried = [new(Partition, 4)], SentBack = [new(new(Partition, 5), 9)] },
        new DeclareQueue("jobs", StoredPolicy.CreateDefault("jobs"), QueueStart.Latest),
        new DeclareQueue("jobs", StoredPolicy.CreateDefault("jobs"))
        {
            Topics =
            [
                new AlterTopic("jobs", TopicConfig.Default),
                new CreateTopic("jobs.job-output", TopicDefaults.Of("jobs.job-output", 1))
            ],
        },
        new LimitQueue("jobs", 4),
        new EnforceDeadline("jobs")
        {
            WaitedMs = 1_000,
            Scan = new JobScan(1, [new ScannedRange(0, 2, 4)], [new ScannedJobs(0, 2, 2, 7, 1) { DueUs = 9 }], 0),
            Overdue = [new JobId(new(1, 0), 2)],
            Dead = [(new JobId(new(1, 0), 1), new JobId(new(2, 0), 0))],
        },
        new MaintainQueue("jobs") { CalendarUs = 5, ExpiredUs = 3 },
        new SteerJobs("jobs") { Retried = [new(new(1, 0), 7)], By = "ana" },
        new ResetOffsets("jobs", [new PartitionOffset(new(1, 0), 7)]) { SkipsJobs = true, By = "ana" },
        new MaintainRuns(5),
        new RestoreDeadJobs("jobs", 1, new(new(2, 0), 9)) { Jobs = [new(new(new(1, 0), 7), 8, 3, 5, "failed")] },
        new PutToken(
            new TokenEntry("shop", ApiRole.Read, new byte[ApiToken.HashBytes])
            {
                Rights = TokenRights.Of(ApiRole.Read, ["shop.*"], ["billing"]),
                ExpiresAt = DateTimeOffset.UnixEpoch.AddYears(60),
            },
            false,
            new LogIndex(9)),
        new PutToken(new TokenEntry("ana", ApiRole.Read, new byte[ApiToken.HashBytes]), false, LogIndex.Zero)
        {
            FileHashes = [new string('B', 2 * ApiToken.HashBytes)],
        },
        new ClaimResource("shop", OwnedResource.Topics, "orders", ClaimKind.Creation),
        new SetQuotas("shop", [(OwnedResource.Topics, 3), (OwnedResource.PublishRate, null)]),
        new ReleaseTransactions("shop"),
        new RotateToken(
            new TokenEntry("ana", ApiRole.Read, new byte[ApiToken.HashBytes]),
            LogIndex.Zero,
            [new PreviousSecret(new string('C', 2 * ApiToken.HashBytes), [], DateTimeOffset.UnixEpoch.AddDays(1), IsOfFile: true)]),
        new RevokeToken("shop", [new string('A', 2 * ApiToken.HashBytes)]),
        new PutSchedule("nightly", LogIndex.Zero, ScheduleState.Active, 1_000_000, CreateSchedule()),
        new PutSchedule("sync", LogIndex.Zero, ScheduleState.Active, 1_000_000, CreateSchedule() with { SkipsIfUnfinished = true }),
        new SkipOccurrence("sync", new LogIndex(7), 2_000_000),
        new CommitOffsets("watch", null, LogIndex.Zero, [new PartitionOffset(default, 9) { StartOffset = 7 }]),
        new CommitClassicOffsets("watch", null, -1, [new PartitionOffset(default, 9) { StartOffset = 7 }]),
        new PlanSchedule("nightly", new LogIndex(9), ScheduleState.Paused, 0),
        new RemoveSchedule("nightly", new LogIndex(9)),
        new InitTransactions("teller", Producer, 60_000),
        new AddToTransaction("teller", Producer, [Partition]),
        new StageOffsets("teller", Producer, true, KafkaCommit),
        new EndTransaction("teller", Producer, true, false),
        new AbortTransaction("teller", new LogIndex(30)),
    ];

    private static ScheduleDefinition CreateSchedule()
    {
        var writer = new MessageBatchWriter();
        writer.Begin("orders");
        writer.TryAdd(new MessageContent { Payload = "start" }, out _);
        return new ScheduleDefinition("0 2 * * *", "UTC", default, "orders", writer.Body.ToArray(), "shop");
    }
}
