using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Api.Groups;
using Wiber.Client.Configuration;
using Wiber.Client.Security;
using Wiber.Node.Api.Admission;
using Wiber.Node.Broker.Model;
using Wiber.NodeTests.Api.Kafka;
using Wiber.NodeTests.Api.Security;
using Wiber.Protocol.Api;
using Wiber.Protocol.Messages;

namespace Wiber.NodeTests.Api.Quotas;

/// <summary>A node with limits that a team without quotas reaches within <see cref="Attempts"/> requests.</summary>
public sealed class TeamsNode : GuardedNode
{
    public const int Attempts = 64;

    private int _teams;

    public TeamsNode() =>
        Limits = new LimitOptions { ConnectionsMax = Attempts, TopicsMax = Attempts, PartitionsMax = 2 * Attempts, GroupsMax = Attempts };

    internal WiberClient ClientOf(string token) =>
        new([Http.BaseAddress!], new WiberClientOptions { Token = token, CallTimeout = TimeSpan.FromSeconds(60) });

    internal async Task<Team> AddTeamAsync(params (string Resource, long? Max)[] quotas)
    {
        string name = $"team{++_teams}x";
        WiberClient admin = ClientOf(TokenOf(ApiRole.Admin));
        TokenChange created = await admin.CreateTokenAsync(
            new NewToken { Name = name, Role = "admin", Topics = [$"{name}*", TopicName.MirrorCheckpoints], Groups = [$"{name}*"] });
        if (quotas.Length > 0)
        {
            await admin.SetQuotasAsync(name, quotas, [], [], default);
        }

        return new Team(this, name, created.Token!, admin);
    }
}

/// <summary>The admin of the topics, groups and transactional ids that begin with its name.</summary>
internal sealed class Team(TeamsNode node, string name, string token, WiberClient admin) : IDisposable
{
    private readonly List<IDisposable> _connections = [];

    public string Name => name;

    public string Token => token;

    public WiberClient Client { get; } = node.ClientOf(token);

    /// <summary>An admin of the cluster.</summary>
    public WiberClient Admin => admin;

    public long Used(OwnedResource resource) => node.Get<AdmissionControl>().Quotas.Usage.Measure(name, resource);

    public async Task<KafkaWire> ConnectAsync()
    {
        KafkaWire wire = await KafkaWire.ConnectAsync(node, token);
        _connections.Add(wire);
        return wire;
    }

    /// <summary>Sends one request without retries, and returns the status and the body. A stream stays open.</summary>
    public async Task<(int Status, string Text)> SendAsync(string route, string? body = null, string? producer = null)
    {
        string[] parts = route.Split(' ');
        using var request = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.Authorization = new("Bearer", token);
        request.Headers.ConnectionClose = true;
        if (producer is not null)
        {
            request.Headers.Add(WiberHeaders.Producer, producer);
            request.Headers.Add(WiberHeaders.Sequence, "1");
        }

        HttpResponseMessage response = await node.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        _connections.Add(response);
        bool isStream = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
        return ((int)response.StatusCode, isStream ? "" : await response.Content.ReadAsStringAsync());
    }

    /// <summary>Uses one of each resource, publishes, and consumes.</summary>
    public async Task WorkAsync()
    {
        await Client.InitTransactionsAsync(name, null, default);
        await Client.PublishAsync(name, OutgoingMessage.Text("later") with { Delay = TimeSpan.FromDays(1) });
        Assert.Equal(200, (await SendAsync($"POST /v1/topics/{name}/messages", """{"payload":"now"}""")).Status);
        Message last = (await Client.FetchAsync(name, FetchStart.Earliest)).Messages[^1];
        await Client.CommitAsync(
            name, new GroupCommit { Offsets = [new CommitOffset { Topic = name, Partition = 0, Offset = last.Offset + 1 }] });
    }

    public void Dispose()
    {
        _connections.ForEach(connection => connection.Dispose());
        Client.Dispose();
        admin.Dispose();
    }
}
