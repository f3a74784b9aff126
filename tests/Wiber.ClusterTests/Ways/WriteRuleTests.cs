using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Testing;

namespace Wiber.ClusterTests.Ways;

/// <summary>A write has the same result on every node and through every protocol, except for the named policies.</summary>
public sealed class WriteRuleTests(WriteRuleTests.Nodes nodes) : IClassFixture<WriteRuleTests.Nodes>
{
    private static readonly OutgoingMessage First = OutgoingMessage.Text("first") with { Id = "x", Key = "k" };
    private static readonly OutgoingMessage Second = OutgoingMessage.Text("second") with { Id = "x", Key = "k" };
    private static readonly OutgoingMessage Other = OutgoingMessage.Text("other") with { Id = "y", Key = "j" };

    private static readonly Outcomes Default = new(Id: "first", DelayedId: "other", Key: "second", WaitsForQuorum: false);

    /// <summary>The sender cannot choose an id, so the rules about ids do not apply.</summary>
    private static readonly Outcomes WithoutId = new(Id: "first second", DelayedId: "other second", Key: "second", WaitsForQuorum: true);

    /// <summary>The chat has no ids, keys or topic of its choice, and job records have no sender.</summary>
    private static readonly Dictionary<string, Outcomes> Table = new()
    {
        ["document"] = Default,
        ["array"] = Default,
        ["connection"] = Default,
        ["list"] = Default,
        ["batch"] = Default,
        ["batch with a mirror's header"] = Default,
        ["conditional"] = Default with { WaitsForQuorum = true },
        ["delayed delivery"] = Default with { WaitsForQuorum = true },

        // A transaction cannot delete, and the other two have no key.
        ["transaction"] = Default with { Key = "newest older", WaitsForQuorum = true },
        ["line"] = Default with { Key = "newest older", WaitsForQuorum = true },
        ["ds_messaging"] = Default with { DelayedId = "other second", Key = "newest older", WaitsForQuorum = true },

        // These keep their partitions.
        ["mirror"] = new(Id: "first", DelayedId: "other second", Key: "older second", WaitsForQuorum: true),
        ["Kafka"] = WithoutId with { Key = "older second" },

        ["manual schedule run"] = WithoutId,
        ["due schedule"] = WithoutId,

        // A compacted topic rejects dead letters.
        ["dead letter"] = WithoutId with { Key = "newest older" },
    };

    private string _topic = Guid.NewGuid().ToString("N");

    public static MatrixTheoryData<string, bool> Cases => new(Table.Keys, [true, false]);

    private WiberClient Client => nodes.Cluster.Client;

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task An_id_keeps_its_first_payload(string way, bool atLeader)
    {
        using WayWriter writer = await CreateTopicAsync(way, atLeader);
        await Client.PublishAsync(_topic, First);

        await writer.WriteAsync(way, Second);

        Assert.Equal(Table[way].Id, await ListAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_delayed_message_keeps_its_id(string way, bool atLeader)
    {
        using WayWriter writer = await CreateTopicAsync(way, atLeader);
        await Client.PublishAsync(_topic, First with { Delay = TimeSpan.FromHours(1) });

        await writer.WriteAsync(way, Second);
        await writer.WriteAsync(way, Other);

        Assert.Equal(Table[way].DelayedId, await ListAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_key_keeps_one_value(string way, bool atLeader)
    {
        using WayWriter writer = await CreateTopicAsync(way, atLeader, isCompacted: true);
        await Client.PublishCopiesAsync(_topic, 0, [OutgoingMessage.Text("older") with { Key = "k" }], default);
        await Client.PublishCopiesAsync(_topic, WayWriter.Partition, [OutgoingMessage.Text("newest") with { Key = "k" }], default);

        await writer.WriteAsync(way, Second);

        Assert.Equal(Table[way].Key, await ListAsync(new() { Current = true }));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_write_without_acks_has_those_of_its_topic(string way, bool atLeader)
    {
        using WayWriter writer = await CreateTopicAsync(way, atLeader, acks: "leader");

        bool? isCommitted = await writer.WriteAsync(way, Second);

        Assert.Equal(Table[way].WaitsForQuorum, isCommitted);
    }

    private async Task<WayWriter> CreateTopicAsync(string way, bool atLeader, bool isCompacted = false, string? acks = null)
    {
        if (way == "ds_messaging")
        {
            // It has one topic, which the test before may have left.
            _topic = "messages";
            await Client.PublishAsync(_topic, Other);
            await Client.DeleteTopicAsync(_topic);
        }

        string? policy = isCompacted || way == "conditional" ? CleanupPolicies.Compact : null;
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2, CleanupPolicy = policy, Acks = acks });
        string leader = await nodes.Cluster.WaitForLeaderAsync();
        return new WayWriter(nodes.Cluster, nodes.Cluster.Config.Nodes.First(each => (each.Id == leader) == atLeader), _topic);
    }

    /// <summary>Lists each payload once, because a due schedule may have several occurrences.</summary>
    private async Task<string> ListAsync(MessageFilter? filter = null)
    {
        FetchAnswer page = await Client.FetchAsync(_topic, FetchStart.Earliest, filter: filter, consistency: ReadConsistency.Linearizable);
        return string.Join(' ', page.Messages.Select(message => message.GetText()).Distinct().Order(StringComparer.Ordinal));
    }

    /// <summary>The payloads that the topic has after each of the first three tests, and the result of the fourth.</summary>
    private sealed record Outcomes(string Id, string DelayedId, string Key, bool WaitsForQuorum);

    public sealed class Nodes : IAsyncLifetime
    {
        public TestCluster Cluster { get; private set; } = null!;

        public async ValueTask InitializeAsync() => Cluster = await TestCluster.StartAsync(
            raft: TestTiming.Stable.Raft, hasLinePorts: true, hasKafkaPorts: true, profile: TestProfile.Local);

        public async ValueTask DisposeAsync() => await Cluster.DisposeAsync();
    }
}
