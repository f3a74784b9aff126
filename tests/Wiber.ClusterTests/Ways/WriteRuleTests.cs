using System.Net;
using System.Text.Json;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;
using Wiber.Testing;

namespace Wiber.ClusterTests.Ways;

/// <summary>A write has the same result on every node and through every protocol, except for the named policies.</summary>
public sealed class WriteRuleTests(WriteRuleTests.Nodes nodes) : IClassFixture<WriteRuleTests.Nodes>
{
    private const int Newest = 1;

    private static readonly OutgoingMessage First = OutgoingMessage.Text("first") with { Id = "x", Key = "k" };
    private static readonly OutgoingMessage Second = OutgoingMessage.Text("second") with { Id = "x", Key = "k" };

    private static readonly string[] Ways =
        ["document", "array", "connection", "list", "batch", "batch with a mirror's header", "transaction", "line", "mirror"];

    private readonly string _topic = Guid.NewGuid().ToString("N");

    public static TheoryData<string, bool> Cases
    {
        get
        {
            var cases = new TheoryData<string, bool>();
            foreach (string way in Ways)
            {
                cases.Add(way, true);
                cases.Add(way, false);
            }

            return cases;
        }
    }

    private WiberClient Client => nodes.Cluster.Client;

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task An_id_keeps_its_first_payload(string way, bool atLeader)
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2 });
        await Client.PublishAsync(_topic, First);

        await WriteAsync(way, atLeader, Second);

        Assert.Equal("first", await ListAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_delayed_message_keeps_its_id(string way, bool atLeader)
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2 });
        await Client.PublishAsync(_topic, First with { Delay = TimeSpan.FromHours(1) });

        await WriteAsync(way, atLeader, Second);
        await WriteAsync(way, atLeader, OutgoingMessage.Text("other") with { Id = "y", Key = "k" });

        Assert.Equal(way == "mirror" ? "other second" : "other", await ListAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_key_keeps_one_value(string way, bool atLeader)
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2, CleanupPolicy = CleanupPolicies.Compact });
        await Client.PublishCopiesAsync(_topic, 0, [OutgoingMessage.Text("older") with { Key = "k" }], default);
        await Client.PublishCopiesAsync(_topic, Newest, [OutgoingMessage.Text("newest") with { Key = "k" }], default);

        await WriteAsync(way, atLeader, Second);

        // A line has no key, and a transaction cannot delete.
        string expected = way switch
        {
            "line" or "transaction" => "newest older",
            "mirror" => "older second",
            _ => "second",
        };
        Assert.Equal(expected, await ListAsync(new() { Current = true }));
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task A_write_without_acks_has_those_of_its_topic(string way, bool atLeader)
    {
        await Client.CreateTopicAsync(new NewTopic { Topic = _topic, Partitions = 2, Acks = "leader" });

        bool? isCommitted = await WriteAsync(way, atLeader, Second);

        Assert.Equal(way is "transaction" or "line" or "mirror", isCommitted);
    }

    /// <summary>Returns whether the response followed the commit, or null if it was an error.</summary>
    private async Task<bool?> WriteAsync(string way, bool atLeader, OutgoingMessage message)
    {
        string leader = await nodes.Cluster.WaitForLeaderAsync();
        NodeConfig node = nodes.Cluster.Config.Nodes.First(each => (each.Id == leader) == atLeader);
        using var client = new WiberClient([node.ClientUri]);
        string payload = System.Text.Encoding.UTF8.GetString(message.Payload.Span);
        string document = JsonSerializer.Serialize(new { id = message.Id, key = message.Key, payload });
        try
        {
            return way switch
            {
                "document" => await PostAsync(node, document),
                "array" => await PostAsync(node, $"[{document}]"),
                "connection" => await PublishRepeatedlyAsync(client, message),
                "list" => (await client.PublishAsync(_topic, [message, message]))[0].Offset is not null,
                "batch" => (await client.PublishBatchAsync(_topic, Newest, [message])).BaseOffset is not null,
                "batch with a mirror's header" => (await client.PublishBatchAsync(
                    _topic, Newest, [message with { HeaderList = [new(OwnHeaders.MirrorOffset, "0")] }])).BaseOffset is not null,
                "transaction" => await CommitAsync(client, message),
                "line" => await SendLineAsync(node, $"PUB {_topic} --id {message.Id} {payload}"),
                _ => (await client.PublishCopiesAsync(_topic, Newest, [message], default)).BaseOffset is not null,
            };
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.IdConflict or WiberErrorCodes.InvalidMessage)
        {
            return null;
        }
    }

    /// <summary>A client opens its publish connection after its first messages.</summary>
    private async Task<bool> PublishRepeatedlyAsync(WiberClient client, OutgoingMessage message)
    {
        await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => client.PublishAsync("warm-up", OutgoingMessage.Text(""))));
        return (await client.PublishAsync(_topic, message)).Offset is not null;
    }

    private async Task<bool> CommitAsync(WiberClient client, OutgoingMessage message)
    {
        TransactionEpoch epoch = await client.InitTransactionsAsync(_topic, null, default);
        await client.CommitTransactionAsync(_topic, epoch, WiberClient.EncodeFrame(_topic, Newest, [message], 256), areCopies: false, default);
        return true;
    }

    private static async Task<bool?> SendLineAsync(NodeConfig node, string line)
    {
        using LineClient client = await LineClient.OpenAsync(node.LinePort!.Value);
        return (await client.AskAsync(line)).StartsWith("OK ", StringComparison.Ordinal) ? true : null;
    }

    private async Task<bool?> PostAsync(NodeConfig node, string body)
    {
        using var content = new StringContent(body, null, "application/json");
        using HttpResponseMessage response = await nodes.Http.PostAsync(new Uri(node.ClientUri, $"/v1/topics/{_topic}/messages"), content);
        return response.IsSuccessStatusCode ? response.StatusCode == HttpStatusCode.OK : null;
    }

    private async Task<string> ListAsync(MessageFilter? filter = null)
    {
        FetchAnswer page = await Client.FetchAsync(_topic, FetchStart.Earliest, filter: filter, consistency: ReadConsistency.Linearizable);
        return string.Join(' ', page.Messages.Select(message => message.GetText()).Order(StringComparer.Ordinal));
    }

    public sealed class Nodes : IAsyncLifetime
    {
        public TestCluster Cluster { get; private set; } = null!;

        public HttpClient Http { get; } = new();

        public async ValueTask InitializeAsync() =>
            Cluster = await TestCluster.StartAsync(raft: TestTiming.Stable.Raft, hasLinePorts: true, profile: TestProfile.Local);

        public async ValueTask DisposeAsync()
        {
            Http.Dispose();
            await Cluster.DisposeAsync();
        }
    }
}
