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
    /// <summary>The command numbers that release 0.8.0 decodes. Never add to them.</summary>
    private static readonly byte[] Released =
    [
        1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 30, 31, 32, 33, 34, 35, 36,
        37, 38, 39, 45, 46, 47, 48, 49, 50, 60, 61, 62, 63, 64, 70, 71, 72, 73, 85, 86, 87, 88, 89,
    ];

    [Fact]
    public void Only_the_commands_of_the_last_release_belong_to_the_baseline() => Assert.All(
        Enum.GetValues<BrokerCommandType>(),
        type => Assert.Equal(
            Released.Contains((byte)type),
            SampleCommands.All.Where(command => command.Info.Type == type).Min(command => command.Info.Feature.Since) == ClusterVersion.Baseline));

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
}
