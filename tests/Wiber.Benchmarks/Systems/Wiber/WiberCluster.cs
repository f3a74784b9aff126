using System.Globalization;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Benchmarks.Systems.Kafka;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;

namespace Wiber.Benchmarks.Systems.Wiber;

/// <summary>Three node processes.</summary>
/// <param name="config">The cluster.</param>
/// <param name="options">How nodes are started.</param>
/// <param name="way">How messages come to them.</param>
internal sealed class WiberCluster(ClusterConfig config, NodeProcessOptions options, WiberWay way) : IBenchmarkCluster
{
    public const string LoginFile = "login.token";

    private readonly NodeProcess[] _nodes = [.. config.Nodes.Select(node => new NodeProcess(config, node, options))];
    private readonly WiberClient _client = new(config);

    public ClusterConfig Config => config;

    public IReadOnlyList<int> ServerPids => [.. _nodes.Select(node => node.GetState().Pid).OfType<int>()];

    public async Task<IBenchmarkTopic> CreateTopicAsync(string name, CancellationToken cancellationToken)
    {
        var client = new WiberClient(config);
        await client.CreateTopicAsync(new NewTopic { Topic = name, Partitions = 1 }, cancellationToken);
        if (way == WiberWay.Kafka)
        {
            client.Dispose();
            return new KafkaTopic(string.Join(',', config.Nodes.Select(node => node.KafkaAddress)), name, FindLeaderPidAsync);
        }

        await client.PreferLeaderAsync(cancellationToken);
        Uri leader = (await FindLeaderAsync(cancellationToken)).ClientUri;
        IMessagePublisher publisher = way == WiberWay.Http ? new HttpPublisher(leader, name) : new ClientPublisher(client, name);
        return new WiberTopic(this, client, publisher, leader, name) { ArchivesAfterFill = way == WiberWay.Archive };
    }

    /// <summary>Creates a client that knows only one node.</summary>
    public WiberClient CreateClient(Uri node) => new([node], new WiberClientOptions
    {
        CertificateAuthority = config.Tls?.Authority,
        Token = config.Tls is null ? null : File.ReadAllText(Path.Combine(Path.GetDirectoryName(config.FilePath)!, LoginFile)),
    });

    /// <summary>Starts the nodes that do not run.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StartedNode> started = await new ClusterControl(config, options).StartAsync(cancellationToken);
        if (started.FirstOrDefault(node => node.Error is not null) is { } failed)
        {
            throw new InvalidOperationException(failed.Error!.Message, failed.Error);
        }
    }

    public async Task ReviveAsync(CancellationToken cancellationToken)
    {
        await StartAsync(cancellationToken);
        await WaitForReplicasAsync(cancellationToken);
    }

    public async Task WaitForReplicasAsync(CancellationToken cancellationToken)
    {
        long committed = (await _client.GetClusterStatusAsync(cancellationToken)).Nodes.Max(node => node.CommitIndex) ?? 0;
        await Deadline.WaitUntilAsync(
            async () =>
            {
                ClusterStatus status = await _client.GetClusterStatusAsync(cancellationToken);
                return status.Leader is not null
                    && status.Nodes.Count(node => node.CommitIndex >= committed) == config.Nodes.Count
                    && await AreConnectedAsync(cancellationToken);
            },
            "every node to catch up and to be connected to all others",
            cancellationToken);
    }

    private async Task<bool> AreConnectedAsync(CancellationToken cancellationToken)
    {
        NodeStatus[] all = await Task.WhenAll(config.Nodes.Select(node => _client.GetStatusAsync(node.ClientUri, cancellationToken)));
        return all.All(node =>
            node.Peers is { } peers && peers.EnumerateArray().All(peer => peer.GetProperty("connected").GetBoolean()));
    }

    /// <summary>
    /// Counts the HTTP requests that all nodes have served, and the committed log entries. It needs a cluster without TLS.
    /// </summary>
    public async Task<(long Requests, long Entries)> CountWorkAsync(CancellationToken cancellationToken)
    {
        using var http = new HttpClient();
        string[] pages =
            await Task.WhenAll(
                config.Nodes.Select(node => http.GetStringAsync(new Uri(node.ClientUri, "/metrics"), cancellationToken)));
        long requests = pages.SelectMany(page => page.Split('\n'))
            .Where(line => line.StartsWith("wiber_http_requests_total", StringComparison.Ordinal))
            .Sum(line => long.Parse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture));
        return (requests, (await _client.GetClusterStatusAsync(cancellationToken)).Nodes.Max(node => node.CommitIndex) ?? 0);
    }

    public async Task<int> FindLeaderPidAsync(CancellationToken cancellationToken)
    {
        NodeConfig leader = await FindLeaderAsync(cancellationToken);
        return _nodes.Single(node => node.Node.Id == leader.Id).GetState().Pid
            ?? throw new InvalidOperationException($"{leader.Id} leads and does not run");
    }

    public async Task<NodeConfig> FindLeaderAsync(CancellationToken cancellationToken)
    {
        string? leader = null;
        await Deadline.WaitUntilAsync(
            async () => (leader = (await _client.GetClusterStatusAsync(cancellationToken)).Leader) is not null,
            "a leader",
            cancellationToken);
        return config.FindNode(leader!)!;
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await Task.WhenAll(_nodes.Select(node => node.KillAsync()));
    }
}
