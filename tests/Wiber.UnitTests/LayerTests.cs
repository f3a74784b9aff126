using System.Reflection;
using System.Text.RegularExpressions;
using NetArchTest.Rules;
using Wiber.Node.Raft;

namespace Wiber.UnitTests;

/// <summary>
/// The order of the node's layers and of the broker's folders (docs/internals/architecture.md). Each depends only on those
/// below it, and receives anything else through an interface or a delegate.
/// </summary>
public sealed partial class LayerTests
{
    private const string Root = "Wiber.Node.";

    /// <summary>The folders that form one layer with Broker/Jobs/.</summary>
    private const string JobInternals = @"\.(Transitions|Legacy)";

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

    /// <summary>From the bottom to the top. The first is Broker/ itself.</summary>
    private static readonly string[] BrokerFolders =
    [
        "", "Model", "Indexes",
        "StateStore", "StateStore.Checksums", "StateStore.Tries", "StateStore.Legacy", "StateStore.Sqlite",
        "Commands",
        "Jobs.Rows.Legacy", "Jobs.Rows", "Jobs.Runs", "Groups.State", "Topics",
        "Reading", "Jobs", "Groups", "Schedules", "Owners", "Transactions", "Archiving", "Retention",
        "StateMachine",
    ];

    public static TheoryData<string> Layers => [.. Below.Keys];

    [Fact]
    public void Every_type_of_the_node_is_in_a_layer()
    {
        IEnumerable<string> layers = Node.GetTypes()
            .Select(type => LayerPattern().Match(type.Namespace ?? string.Empty))
            .Where(match => match.Success)
            .Select(match => match.Groups[1].Value)
            .Distinct();

        Assert.Equal(Below.Keys.Order(), layers.Order());
    }

    [Theory]
    [MemberData(nameof(Layers))]
    public void A_layer_depends_only_on_those_below_it(string layer)
    {
        string[] above = [.. Below.Keys.Except([layer, .. Below[layer]]).Select(other => Root + other)];

        NetArchTest.Rules.TestResult result = NodeTypes.Value
            .That().ResideInNamespaceMatching($@"^Wiber\.Node\.{layer}(\.|$)")
            .ShouldNot().HaveDependencyOnAny(above)
            .GetResult();

        Assert.True(result.IsSuccessful, string.Join(", ", result.FailingTypeNames ?? []));
    }

    [Fact]
    public void A_folder_of_the_broker_depends_only_on_those_below_it()
    {
        string[] order = [.. BrokerFolders.Select(folder => $"{Root}Broker.{folder}".TrimEnd('.'))];
        ILookup<string, string> types = Node.GetTypes()
            .Where(type => !type.IsNested && type.Namespace?.StartsWith(order[0], StringComparison.Ordinal) == true)
            .ToLookup(type => Regex.Replace(type.Namespace!, $"(?<=Jobs){JobInternals}$", ""), type => type.FullName!);

        // By type name, because a namespace would also match its children.
        IEnumerable<string> violations = order[..^1].SelectMany((folder, position) => NodeTypes.Value
            .That().ResideInNamespaceMatching($"^{Regex.Escape(folder)}((?<=Jobs){JobInternals})?$")
            .ShouldNot().HaveDependencyOnAny([.. order.Skip(position + 1).SelectMany(above => types[above])])
            .GetResult().FailingTypeNames ?? []);

        Assert.Equal(order.Order(), types.Select(folder => folder.Key).Order());
        Assert.Empty(violations);
    }

    /// <summary>Groups store a queue's state, and the digest covers it. All other code uses the types at the top of Broker/Jobs/.</summary>
    [Theory]
    [InlineData(@"Broker\.Jobs\.(Transitions|Legacy)\.", @"Broker\.Jobs\.")]
    [InlineData(@"Broker\.Jobs\.(Rows|Runs)\.(?!JobQueue$)", @"Broker\.(Jobs|Groups\.State)\.")]
    [InlineData(@"Broker\.Jobs\.Rows\.JobQueue$", @"Broker\.(Jobs\.|Groups\.|StateMachine\.GroupHash)")]
    [InlineData(@"Broker\.Jobs\.JobEngine$", @"Broker\.(Jobs|Groups|StateMachine)\.")]
    [InlineData(@"Broker\.Jobs\.Legacy\.(?!LegacyJobs$)", @"Broker\.Jobs\.Legacy\.")]
    public void Only_the_jobs_module_names_its_internals(string internals, string users)
    {
        string[] names =
            [.. Node.GetTypes().Where(type => !type.IsNested && Regex.IsMatch(type.FullName!, internals)).Select(type => type.FullName!)];

        IEnumerable<string> found = NodeTypes.Value.That().HaveDependencyOnAny(names).GetTypes().Select(type => type.FullName!);

        Assert.NotEmpty(names);
        Assert.Empty(found.Where(name => !Regex.IsMatch(name, users)).Order().ToArray());
    }

    [Fact]
    public void Kafka_messages_depend_on_no_other_layer()
    {
        NetArchTest.Rules.TestResult result = NodeTypes.Value
            .That().ResideInNamespace(Root + "Api.Kafka.Protocol")
            .ShouldNot().HaveDependencyOnAny([.. Below["Api"].Select(layer => Root + layer)])
            .GetResult();

        Assert.True(result.IsSuccessful, string.Join(", ", result.FailingTypeNames ?? []));
    }

    /// <summary>New code builds on neither, so that each stays a small, frozen part.</summary>
    [Theory]
    [InlineData("Compatibility", "NodeWebServer")]
    [InlineData(
        "Legacy",
        "DelaySchedule DeliveryRound GroupEdit JobEngine JobQueue QueueApplier RetentionParts SqliteIdReader SqliteIdWriter SteeringApplier")]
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
    private static partial Regex LayerPattern();
}
