using Wiber.Benchmarks.Systems;

namespace Wiber.Benchmarks.Pauses;

/// <summary>Three servers on <see cref="PauseHosts"/>. Disposing ends them and their clients.</summary>
internal interface IPauseCluster : IAsyncDisposable
{
    public const string Topic = "pauses";

    /// <summary>The process ids, in the order of the hosts.</summary>
    public IReadOnlyList<int> ServerPids { get; }

    /// <summary>Completes when the cluster has the topic.</summary>
    public Task PrepareAsync(CancellationToken cancellationToken);

    /// <summary>Returns the index of the topic's leader.</summary>
    public Task<int> FindLeaderAsync(CancellationToken cancellationToken);

    /// <summary>Creates a client that knows all servers, and tries the one with this index first.</summary>
    public ClientStep CreateProducer(int first, byte[] payload);

    /// <summary>Creates a consumer in the same way, or returns null if the system's consumers are not measured.</summary>
    public ClientStep? CreateConsumer(int first) => null;
}

/// <summary>A system whose pauses can be measured.</summary>
internal interface IPauseSystem : IBenchmarkSystem
{
    public Task<IPauseCluster> StartAsync(PauseHosts hosts, CancellationToken cancellationToken);
}

/// <summary>Publishes or receives one message, and returns whether that succeeded.</summary>
internal delegate Task<bool> ClientStep(CancellationToken cancellationToken);
