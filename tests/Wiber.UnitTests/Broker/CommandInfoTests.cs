using Wiber.Client.Messages;
using Wiber.Fuzz.Corpus;
using Wiber.Node;
using Wiber.Node.Broker;
using Wiber.Node.Broker.Commands;
using Wiber.Node.Broker.Model;

namespace Wiber.UnitTests.Broker;

/// <summary>A released node stops at a command that it cannot decode, so no declared version may be too low.</summary>
public sealed class CommandInfoTests
{
    /// <summary>The command numbers that each cluster version added, from version 1. Never change a released row.</summary>
    private static readonly byte[][] Added =
    [
        [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13],
        [14, 20, 21, 22, 23, 24, 25],
        [15, 16, 30, 31, 32, 60, 61, 85, 86, 87, 88, 89],
        [],
        [17, 18, 19, 26, 27, 33, 34, 62, 63, 64, 70, 71, 72],
        [35, 36, 37, 73],
        [28, 38],
        [39, 45, 46, 47, 48, 49],
        [50],
    ];

    [Fact]
    public void Every_command_requires_the_version_that_added_it() => Assert.All(
        Enum.GetValues<BrokerCommandType>(),
        type => Assert.Equal(
            Array.FindIndex(Added, numbers => numbers.Contains((byte)type)) + 1,
            SampleCommands.All.Where(command => command.Info.Type == type).Min(FindVersion)));

    [Fact]
    public void A_newer_field_raises_the_version()
    {
        var partition = new TopicPartition(1, 0);
        var commit = new CommitClassicOffsets("g", null, -1, [new PartitionOffset(partition, 9) { StartOffset = 7 }]);
        (int Version, BrokerCommand Command)[] cases =
        [
            (3, new CreateTopic("t", TopicConfig.Default with { Compaction = CompactionConfig.Default })),
            (3, new AlterTopic("t", TopicConfig.Default with { KeyHash = KeyHashKind.Murmur2 })),
            (5, new AlterTopic("t", TopicConfig.Default with { KeyHash = KeyHashKind.Murmur2, DeletesFinished = true })),
            (3, new DeleteGroup("free form")),
            (2, commit with { Offsets = [new KafkaCommit(1, 7, "\u0001k").Encode(partition, 2)!.Value] }),
            (3, commit with { Offsets = [new KafkaCommit(1, 7, "").Encode(partition, 3)!.Value] }),
            (4, SampleCommands.All.Single(each => each is PutToken { FileHashes: [_] })),
            (5, SampleCommands.All.Single(each => each is ExchangeJobs { HasDetails: true })),
            (6, SampleCommands.All.Single(each => each is PutSchedule { Definition.SkipsIfUnfinished: true })),
            (5, new InitTransactions("id", ProducerEpoch.None, TransactionLimits.TimeoutMsMax + 1)),
            (6, new StageOffsets("id", ProducerEpoch.None, true, commit)),
            (6, new SetQuotas("shop", [(OwnedResource.GroupMembers, 1)])),
        ];

        Assert.All(cases, each => Assert.Equal(each.Version, FindVersion(each.Command)));
    }

    [Fact]
    public void No_command_inherits_its_declaration() => Assert.All(
        typeof(BrokerCommand).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(BrokerCommand)) && !type.IsAbstract),
        type => Assert.Equal(type, type.GetProperty(nameof(BrokerCommand.Info))!.DeclaringType));

    [Fact]
    public void Only_background_jobs_propose_the_internal_commands() => Assert.Equal(
        [
            "EnforceDeadline", "ExpireGroup", "ExpireProducers", "IndexKeys", "MaintainQueue", "MaintainRuns", "RaiseVersion",
            "ReportSilence", "RestoreDeadJobs", "SkipOccurrence", "TrimLog",
        ],
        SampleCommands.All.Where(each => each.Info.Right == ClientAction.None).Select(each => each.GetType().Name).Order());

    [Fact]
    public void The_optional_fields_of_a_topic_keep_their_encoding()
    {
        TopicConfig config = TopicConfig.Default with
        {
            DeletesFinished = true,
            Compaction = new CompactionConfig(true, 3, 4),
            KeyHash = KeyHashKind.Murmur2,
        };

        Assert.EndsWith(
            "74" + "02" + "000103000000000000000400000000000000" + "0101",
            Convert.ToHexString(new CreateTopic("t", config).Encode()),
            StringComparison.Ordinal);
    }

    private static int FindVersion(BrokerCommand command)
    {
        int version = ClusterVersion.First;
        for (; command.FindMissingFeature(version) is { } feature; version++)
        {
            Assert.NotEmpty(feature.Name);
        }

        return version;
    }
}
