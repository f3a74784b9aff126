using System.Reflection;
using System.Text.RegularExpressions;
using NetArchTest.Rules;
using Wiber.Node.Raft;

namespace Wiber.UnitTests;

/// <summary>
/// The rooms of the node and what each may know (docs/internals/architecture.md): each builds on those below it, and nothing below knows
/// what is above. What a room needs from above comes in through an interface or a delegate.
/// </summary>
public sealed partial class RoomTests
{
    private const string Root = "Wiber.Node.";

    private static readonly Assembly Node = typeof(RaftCore).Assembly;
    private static readonly Lazy<Types> NodeTypes = new(() => Types.InAssembly(Node));

    private static readonly Dictionary<string, string[]> Below = new()
    {
        ["Metrics"] = [],
        ["Raft"] = ["Metrics"],
        ["Clock"] = ["Raft", "Metrics"],
        ["Storage"] = ["Raft", "Metrics"],
        ["Broker"] = ["Storage", "Clock", "Raft", "Metrics"],
        ["Replica"] = ["Broker", "Storage", "Clock", "Raft", "Metrics"],
        ["Peers"] = ["Replica", "Broker", "Storage", "Clock", "Raft", "Metrics"],
        ["Background"] = ["Peers", "Replica", "Broker", "Storage", "Clock", "Raft", "Metrics"],
        ["Api"] = ["Background", "Peers", "Replica", "Broker", "Storage", "Clock", "Raft", "Metrics"],
        ["Host"] = ["Api", "Background", "Peers", "Replica", "Broker", "Storage", "Clock", "Raft", "Metrics"],
    };

    public static TheoryData<string> Rooms => [.. Below.Keys];

    [Fact]
    public void Every_type_of_the_node_is_in_a_room()
    {
        IEnumerable<string> rooms = Node.GetTypes()
            .Select(type => RoomPattern().Match(type.Namespace ?? string.Empty))
            .Where(match => match.Success)
            .Select(match => match.Groups[1].Value)
            .Distinct();

        Assert.Equal(Below.Keys.Order(), rooms.Order());
    }

    [Theory]
    [MemberData(nameof(Rooms))]
    public void A_room_knows_only_those_below_it(string room)
    {
        string[] above = [.. Below.Keys.Except([room, .. Below[room]]).Select(other => Root + other)];

        TestResult result = NodeTypes.Value
            .That().ResideInNamespaceMatching($@"^Wiber\.Node\.{room}(\.|$)")
            .ShouldNot().HaveDependencyOnAny(above)
            .GetResult();

        Assert.True(result.IsSuccessful, string.Join(", ", result.FailingTypeNames ?? []));
    }

    [Fact]
    public void The_messages_of_Kafka_know_no_other_room()
    {
        TestResult result = NodeTypes.Value
            .That().ResideInNamespace(Root + "Api.Kafka.Protocol")
            .ShouldNot().HaveDependencyOnAny([.. Below["Api"].Select(room => Root + room)])
            .GetResult();

        Assert.True(result.IsSuccessful, string.Join(", ", result.FailingTypeNames ?? []));
    }

    /// <summary>New code builds on neither, so that each stays a small, frozen part.</summary>
    [Theory]
    [InlineData("Compatibility", "NodeWebServer")]
    [InlineData(
        "Legacy",
        "BrokerCommand CommandApplier DelaySchedule DelayedDeliveryJob DeliveryRound MessageBroker PartitionState RetentionParts "
        + "SqliteIdReader SqliteIdWriter TrimApplier")]
    public void Only_the_listed_types_use_code_that_is_kept_for_compatibility(string folder, string users)
    {
        bool IsInFolder(Type type) => (type.Namespace ?? string.Empty).Split('.').Contains(folder);
        string[] namespaces = [.. Node.GetTypes().Where(IsInFolder).Select(type => type.Namespace!).Distinct()];

        IEnumerable<string> found = NodeTypes.Value.That().HaveDependencyOnAny(namespaces).GetTypes()
            .Where(type => !IsInFolder(type))
            .Select(type => type.FullName!.Split('+')[0].Split('.')[^1]);

        Assert.Equal(users, string.Join(' ', found.Distinct().Order(StringComparer.Ordinal)));
    }

    [GeneratedRegex(@"^Wiber\.Node\.(\w+)")]
    private static partial Regex RoomPattern();
}
