using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Lifecycle;
using Wiber.Client.Processes;

namespace Wiber.Client.Testing;

/// <summary>
/// A cluster for tests: real nodes on free loopback ports, in a temporary folder. They end, and the folder goes, when it is disposed of,
/// and also when the tests' process ends or is killed.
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

    /// <summary>The cluster's nodes and files; <see cref="ClusterConfig.FilePath"/> is its cluster.toml, for programs under test.</summary>
    public ClusterConfig Config { get; }

    /// <summary>A client that waits as long as <see cref="WiberTestClusterOptions.Timeout"/> says. It is disposed of with the cluster.</summary>
    public WiberClient Client { get; }

    /// <summary>
    /// Where programs that know the cluster by addresses begin, as the connection string of <c>Wiber.Client.Hosting</c> has them:
    /// <c>http://host:port,http://host:port</c>.
    /// </summary>
    public string Addresses => string.Join(',', Config.Nodes.Select(node => node.ClientUri.GetLeftPart(UriPartial.Authority)));

    /// <summary>
    /// Where Kafka clients begin, as they take it: <c>host:port,host:port</c>; null without <see cref="WiberTestClusterOptions.Kafka"/>.
    /// </summary>
    public string? KafkaAddresses => KafkaAddress.BootstrapOf(Config.Nodes);

    /// <summary>Starts a cluster, and returns when it has a leader that all nodes follow.</summary>
    /// <param name="options">How many nodes, and more; null for three.</param>
    /// <param name="cancellationToken">Gives up. Nothing is left then.</param>
    /// <exception cref="FileNotFoundException">The program of the nodes was not found; the message says how to get it.</exception>
    /// <exception cref="NotSupportedException">The program of the nodes is older than this library.</exception>
    /// <exception cref="NodeStartException">A node did not start; the message says why.</exception>
    /// <exception cref="TimeoutException">There was no leader in time; the message says what is missing.</exception>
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
    /// Undoes all faults: what is down starts, what is halted goes on, and what is cut off is reached again. Returns when all nodes have
    /// caught up, so that the next test finds the cluster whole.
    /// </summary>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="NodeStartException">A node did not start; the message says why.</exception>
    /// <exception cref="TimeoutException">They did not catch up in time; the message says what is missing.</exception>
    public async Task RecoverAsync(CancellationToken cancellationToken = default)
    {
        await Task.WhenAll(Config.Nodes.Select(node => ResumeAsync(node.Id, cancellationToken))).ConfigureAwait(false);
        await StartNodesAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(Config.Nodes.Select(node => HealAsync(node.Id, cancellationToken))).ConfigureAwait(false);
        await WaitForAllAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until a topic has so many messages, in all its partitions. It need not exist yet.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="count">How many, from the topic's first one on.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="TimeoutException">It has fewer after <see cref="WiberTestClusterOptions.Timeout"/>; the message says how many.</exception>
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
                $"topic {topic} has {ends.Values.Sum()} of {count} messages after {_options.Timeout.TotalSeconds:0.#} s");
        }
    }

    /// <summary>Kills the nodes and deletes their files. Faults that were ordered and did not come are taken back.</summary>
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

    private Task<ClusterStatus> WaitForAllAsync(CancellationToken cancellationToken) =>
        new ClusterWait(Client, _ => { }).WaitAsync(_options.Timeout, _ => true, cancellationToken);
}

/// <summary>What a <see cref="WiberTestCluster"/> is like.</summary>
public sealed record WiberTestClusterOptions
{
    /// <summary>How many nodes it has, 1 to 9: n1, n2 and so on. Default 3.</summary>
    public int Nodes { get; init; } = 3;

    /// <summary>The nodes serve Kafka clients too. Default false.</summary>
    public bool Kafka { get; init; }

    /// <summary>How long anything may take that the cluster is waited for: a start, a leader, a call, messages. Default 30 s.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);
}
