using Wiber.Admin.Processes;
using Wiber.Benchmarks.Systems;
using Wiber.Benchmarks.Systems.Wiber;
using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Wiber's nodes and clients, both with default settings.</summary>
internal sealed class WiberPauseCluster : IPauseCluster
{
    private readonly NodeProcess[] _nodes;
    private readonly List<WiberClient> _clients;

    public WiberPauseCluster(PauseHosts hosts, string program)
    {
        (ClusterConfig config, _nodes) = WiberSystem.Place(hosts, program);
        _clients = [new WiberClient(config, new WiberClientOptions { CallTimeout = TimeSpan.FromMinutes(1) })];
    }

    public IReadOnlyList<int> ServerPids =>
        [.. _nodes.Select(node => node.GetState().Pid ?? throw new InvalidOperationException($"{node.Node.Id} is not running"))];

    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        await Task.WhenAll(_nodes.Select(node => node.StartAsync(cancellationToken)));
        await _clients[0].CreateTopicAsync(new NewTopic { Topic = IPauseCluster.Topic, Partitions = 1 }, cancellationToken);
    }

    public async Task<int> FindLeaderAsync(CancellationToken cancellationToken)
    {
        string? leader = null;
        await Deadline.WaitUntilAsync(
            async () =>
            {
                ClusterStatus status = await _clients[0].GetClusterStatusAsync(cancellationToken);
                leader = status.Leader;
                return leader is not null && status.Nodes.All(node => node.CommitIndex > 0);
            },
            "a leader with two followers",
            cancellationToken);
        return Array.FindIndex(_nodes, node => node.Node.Id == leader);
    }

    public ClientStep CreateProducer(int first, byte[] payload)
    {
        WiberClient client = CreateClient(first);
        return async cancellationToken =>
        {
            try
            {
                await client.PublishAsync(
                    IPauseCluster.Topic, new OutgoingMessage { Payload = payload }, cancellationToken: cancellationToken);
                return true;
            }
            catch (WiberApiException error)
            {
                Console.WriteLine($"  a publish to wiber failed: {error.Message}");
                return false;
            }
        };
    }

    public ClientStep CreateConsumer(int first)
    {
        IAsyncEnumerable<Message> messages = CreateClient(first).ReceiveAsync(IPauseCluster.Topic, FetchStart.Latest);
        IAsyncEnumerator<Message>? reader = null;
        return cancellationToken => (reader ??= messages.GetAsyncEnumerator(cancellationToken)).MoveNextAsync().AsTask();
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await Task.WhenAll(_nodes.Select(node => node.KillAsync()));
    }

    private WiberClient CreateClient(int first)
    {
        var client = new WiberClient([.. _nodes.Skip(first).Concat(_nodes.Take(first)).Select(node => node.Node.ClientUri)]);
        _clients.Add(client);
        return client;
    }
}
