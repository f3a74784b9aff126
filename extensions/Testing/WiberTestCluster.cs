using Wiber.Admin.Faults;
using Wiber.Admin.Lifecycle;
using Wiber.Admin.Processes;
using Wiber.Client.Configuration;
using Wiber.Client.Processes;

namespace Wiber.Client.Testing;

/// <summary>
/// Runs a cluster of real nodes for a test, on free loopback ports in a temporary directory. The nodes stop and the directory
/// is deleted when the cluster is disposed, or when the test process exits or is killed.
/// </summary>
public sealed partial class WiberTestCluster : IAsyncDisposable
{
    private readonly WiberTestClusterOptions _options;
    private readonly NodeProcessOptions _processOptions;

    private WiberTestCluster(ClusterConfig config, WiberTestClusterOptions options)
    {
        Config = config;
        _options = options;
        _processOptions = new NodeProcessOptions { StartTimeout = options.Timeout };
        Client = new WiberClient(config, new WiberClientOptions { CallTimeout = options.Timeout });
    }

    /// <summary>
    /// Gets the cluster configuration. Pass <see cref="ClusterConfig.FilePath"/> to programs under test that need a
    /// cluster.toml.
    /// </summary>
    public ClusterConfig Config { get; }

    /// <summary>
    /// Gets a client whose call timeout is <see cref="WiberTestClusterOptions.Timeout"/>. It is disposed with the cluster.
    /// </summary>
    public WiberClient Client { get; }

    /// <summary>
    /// Gets the node addresses as a connection string for <c>Wiber.Client.Hosting</c>:
    /// <c>http://host:port,http://host:port</c>.
    /// </summary>
    public string Addresses => string.Join(',', Config.Nodes.Select(node => node.ClientUri.GetLeftPart(UriPartial.Authority)));

    /// <summary>
    /// Gets the Kafka bootstrap servers as <c>host:port,host:port</c>, or null unless
    /// <see cref="WiberTestClusterOptions.Kafka"/> is set.
    /// </summary>
    public string? KafkaAddresses => KafkaAddress.BootstrapOf(Config.Nodes);

    /// <summary>Starts a cluster, and completes when all nodes follow a leader.</summary>
    /// <param name="options">The cluster options, or null for three nodes with the defaults.</param>
    /// <param name="cancellationToken">The token to cancel the operation. Started nodes and their files are removed.</param>
    /// <exception cref="FileNotFoundException">
    /// The node executable was not found. The message explains how to install it.
    /// </exception>
    /// <exception cref="NodeStartException">A node failed to start. The message states the reason.</exception>
    /// <exception cref="TimeoutException">No leader was elected in time. The message states what is missing.</exception>
    public static async Task<WiberTestCluster> StartAsync(
        WiberTestClusterOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new WiberTestClusterOptions();
        var cluster = new WiberTestCluster(EphemeralCluster.Create(options.Nodes, options.Kafka), options);
        try
        {
            await Task.WhenAll(
                EphemeralCluster.EndWithThisProcessAsync(cluster.Config, cancellationToken),
                cluster.StartNodesAsync(cancellationToken)).ConfigureAwait(false);
            await cluster.WaitForAllAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Reverts all faults: removes the added ones, starts stopped nodes, resumes suspended ones and heals all. Completes when all
    /// nodes are ready, so that the next test starts with a healthy cluster. A later delivery check ignores the earlier messages.
    /// </summary>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="NodeStartException">A node failed to start. The message states the reason.</exception>
    /// <exception cref="TimeoutException">The nodes did not catch up in time. The message states what is missing.</exception>
    public Task RecoverAsync(CancellationToken cancellationToken = default) =>
        new NodeRecovery(Faults, _processOptions).ClearAsync(_options.Timeout, cancellationToken);

    /// <summary>Waits until a topic has a number of messages across all its partitions.</summary>
    /// <param name="topic">The topic. It does not have to exist yet.</param>
    /// <param name="count">The number of messages, counted from the first message of the topic.</param>
    /// <param name="cancellationToken">The token to cancel the operation.</param>
    /// <exception cref="TimeoutException">
    /// The topic has fewer messages after <see cref="WiberTestClusterOptions.Timeout"/>. The message states how many.
    /// </exception>
    public async Task WaitForMessagesAsync(string topic, long count, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var ends = new Dictionary<int, long>();
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(_options.Timeout);
        try
        {
            await foreach (Message message in Client.ReceiveAsync(topic, FetchStart.Earliest, cancellationToken: patience.Token)
                .ConfigureAwait(false))
            {
                ends[message.Partition] = message.Offset + 1;
                if (ends.Values.Sum() >= count)
                {
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException(
                $"timed out: topic {topic} has {ends.Values.Sum()} of {count} messages "
                + $"after {_options.Timeout.TotalSeconds:0.#} s; check the publisher, or increase the Timeout option");
        }
    }

    /// <summary>Kills the nodes, deletes their files, and cancels scheduled faults that have not happened.</summary>
    public async ValueTask DisposeAsync()
    {
        await CancelOrdersAsync().ConfigureAwait(false);
        Client.Dispose();
        await EphemeralCluster.RemoveAsync(Config).ConfigureAwait(false);
    }

    private async Task StartNodesAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StartedNode> nodes =
            await new ClusterControl(Config, _processOptions).StartAsync(cancellationToken).ConfigureAwait(false);
        if (nodes.FirstOrDefault(node => node.Error is not null) is { } failed)
        {
            throw failed.Error!;
        }
    }

    private async Task WaitForAllAsync(CancellationToken cancellationToken)
    {
        await new ClusterWait(Client, _ => { }).WaitAsync(_options.Timeout, _ => true, cancellationToken).ConfigureAwait(false);
        await new ReadinessWait(Config, Client, _ => { }).RunAsync(Config.Nodes, cancellationToken).ConfigureAwait(false);
    }
}

/// <summary>Specifies the options of a <see cref="WiberTestCluster"/>.</summary>
public sealed record WiberTestClusterOptions
{
    /// <summary>Gets the number of nodes, from 1 to 9. They are named n1, n2 and so on. The default is 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>Gets a value indicating whether the nodes also serve Kafka clients. The default is false.</summary>
    public bool Kafka { get; init; }

    /// <summary>
    /// Gets the timeout for every wait: node startup, leader election, client calls and messages. The default is 30 seconds.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);
}
