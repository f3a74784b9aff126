using NATS.Client.Core;
using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Pauses;

/// <summary>
/// NATS or etcd, with a client that is tuned for failover: it moves to the next server after any error or a short timeout.
/// Otherwise the table would show the keep-alive settings of a client library.
/// </summary>
/// <param name="cluster">The servers.</param>
/// <param name="connect">Creates a client of the server with this index.</param>
internal sealed class OtherPauseCluster(IBenchmarkCluster cluster, Func<int, IBenchmarkTopic> connect) : IPauseCluster
{
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(1);

    private readonly List<IBenchmarkTopic> _clients = [];

    public IReadOnlyList<int> ServerPids { get; private set; } = [];

    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        _clients.Add(await cluster.CreateTopicAsync(IPauseCluster.Topic, cancellationToken));
        ServerPids = cluster.ServerPids;
    }

    public async Task<int> FindLeaderAsync(CancellationToken cancellationToken) =>
        ServerPids.ToList().IndexOf(await _clients[0].FindLeaderPidAsync(cancellationToken));

    public ClientStep CreateProducer(int first, byte[] payload)
    {
        IBenchmarkTopic[] servers = [.. Enumerable.Range(0, PauseHosts.Count).Select(connect)];
        _clients.AddRange(servers);
        int current = first;
        return async cancellationToken =>
        {
            bool isAcknowledged = await TryPublishAsync(servers[current], payload, cancellationToken);
            current = isAcknowledged ? current : (current + 1) % servers.Length;
            return isAcknowledged;
        };
    }

    public async ValueTask DisposeAsync()
    {
        await cluster.DisposeAsync();
        await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
    }

    private static async Task<bool> TryPublishAsync(IBenchmarkTopic server, byte[] payload, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(AttemptTimeout);
        try
        {
            return await server.PublishAsync(payload, timeout.Token).WaitAsync(timeout.Token);
        }
        catch (Exception error) when (error is OperationCanceledException or NatsException)
        {
            return false;
        }
    }
}
