using System.Diagnostics;
using Wiber.Client.Api;
using Wiber.Client.Configuration;

namespace Wiber.Testing.Requests;

/// <summary>
/// Sends well-formed requests with odd values to a running cluster, generated from its OpenAPI document and the Kafka schemas, and
/// checks that the cluster survives them. The nodes need Kafka ports.
/// </summary>
/// <remarks>
/// Requests come in episodes: a few requests create a topic and a group, and the following ones use them. The seed and the episode's
/// number determine all random choices. Ids that the cluster returns, and the interleaving of episodes, differ between runs.
/// </remarks>
public sealed class RequestRun : IDisposable
{
    private const int Callers = 6;
    private const int RequestsPerEpisode = 30;
    private const int StreamsPerEpisode = 64;
    private const int EpisodesPerLogCheck = 200;

    /// <summary>Bounds the episodes that try the operations that have not succeeded yet.</summary>
    private const int CoverageEpisodesMax = 400;

    private const int RequestsPerCoverageEpisode = 5;

    private static readonly TimeSpan StopDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>Low shares reach deep into a handler with one odd value; high shares find combinations.</summary>
    private static readonly double[] OddShares = [0.02, 0.08, 0.08, 0.2, 0.2, 0.5];

    private readonly TestCluster _cluster;
    private readonly RequestRunOptions _options;
    private readonly OperationMix _mix;
    private readonly ClusterChecks _checks;
    private readonly RequestReport _report = new();
    private readonly SemaphoreSlim _disrupting = new(1);
    private int _nextEpisode;

    private RequestRun(TestCluster cluster, RequestRunOptions options, OperationMix mix)
    {
        (_cluster, _options, _mix) = (cluster, options, mix);
        _checks = new ClusterChecks(cluster, _report);
        _nextEpisode = options.FirstEpisode;
    }

    private Operation[] NotSucceeded => [.. _mix.MustSucceed.Where(operation => !_report.HasSucceeded(operation))];

    /// <summary>Runs the episodes and the checks. Failures of the cluster are in the report.</summary>
    public static async Task<RequestReport> RunAsync(TestCluster cluster, RequestRunOptions options)
    {
        using var node = new NodeClient(cluster, cluster.Config.Nodes[0]);
        using var run = new RequestRun(cluster, options, await OperationMix.ReadAsync(node));
        try
        {
            await run.RunAsync();
        }
        catch (Exception error) when (error is TimeoutException or WiberApiException or HttpRequestException)
        {
            run._report.AddFailure("the cluster did not recover", error.Message);
        }

        run._checks.CheckProcesses();
        run._checks.CheckLogs();
        return run._report;
    }

    public void Dispose() => _disrupting.Dispose();

    private async Task RunAsync()
    {
        var elapsed = Stopwatch.StartNew();
        await RunEpisodesAsync(_options.Episodes, () => elapsed.Elapsed < _options.Duration, choices =>
            Enumerable.Range(0, RequestsPerEpisode).Select(_ => (_mix.Choose(choices), choices.OneOf(OddShares))));

        // An operation that cannot succeed even with plausible values was not tested past its first check.
        await RunEpisodesAsync(CoverageEpisodesMax, () => NotSucceeded.Length > 0, choices =>
            NotSucceeded.OrderBy(_ => choices.Between(0, short.MaxValue))
                .Take(RequestsPerCoverageEpisode)
                .Select(operation => (operation, 0.0)));
        if (_checks.CheckProcesses())
        {
            if (NotSucceeded is { Length: > 0 } missing)
            {
                _report.AddFailure("operations never succeeded", string.Join(", ", missing.Select(operation => operation.Name)));
            }

            await _checks.CheckRecoveryAsync();
        }
    }

    private Task RunEpisodesAsync(int count, Func<bool> continues, Func<Choices, IEnumerable<(Operation, double OddShare)>> plan)
    {
        return Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => Task.Run(CallAsync)));

        async Task CallAsync()
        {
            NodeClient[] nodes = [.. _cluster.Config.Nodes.Select(node => new NodeClient(_cluster, node))];
            try
            {
                while (continues() && _checks.CheckProcesses() && Interlocked.Decrement(ref count) >= 0)
                {
                    await RunEpisodeAsync(Interlocked.Increment(ref _nextEpisode) - 1, nodes, plan);
                }
            }
            finally
            {
                Array.ForEach(nodes, node => node.Dispose());
            }
        }
    }

    private async Task RunEpisodeAsync(int number, NodeClient[] nodes, Func<Choices, IEnumerable<(Operation, double OddShare)>> plan)
    {
        var episode = new Episode(number);
        uint stream = (uint)number * StreamsPerEpisode;
        string leader = await _cluster.WaitForLeaderAsync();
        (Operation, double)[] steps =
            [.. _mix.SetupOf(number).Select(operation => (operation, 0.0)), .. plan(new Choices(_options.Seed, stream, 0))];
        foreach ((Operation operation, double oddShare) in steps)
        {
            var choices = new Choices(_options.Seed, ++stream, oddShare);
            NodeClient node = choices.IsPresent(0.1) ? choices.OneOf(nodes) : nodes.Single(each => each.Node.Id == leader);
            Exchange exchange = OperationMix.IsDisruptive(operation)
                ? await DisruptAsync(() => operation.RunAsync(node, episode, choices), node)
                : await operation.RunAsync(node, episode, choices);
            _report.Add(operation, exchange.Outcome, choices.IsMinimal);
            if (exchange.Outcome.IsFailure)
            {
                // A node closes its connections before its log is written, and before its process ends.
                await Task.Delay(StopDelay);
                if (operation is not KafkaOperation || !await node.WasRetiredAsync())
                {
                    _report.AddFailure(
                        $"{operation.Api}: {exchange.Outcome.Detail}",
                        $"{operation.Name} to {node.Node.Id}: {Excerpt.Of(exchange.Request)}\n  replay: dotnet run -c Release --project "
                        + $"tests/Wiber.Trials -- requests --seed {_options.Seed} --first {number} --episodes 1");
                }

                if (!_checks.CheckProcesses())
                {
                    return;
                }
            }

            leader = OperationMix.IsDisruptive(operation) ? await _cluster.WaitForLeaderAsync() : leader;
        }

        if (number % EpisodesPerLogCheck == EpisodesPerLogCheck - 1)
        {
            // Logs are rotated, so a check at the end would miss early errors.
            _checks.CheckLogs();
        }
    }

    /// <summary>Runs one disruptive operation at a time, and then restores the links and the members.</summary>
    private async Task<Exchange> DisruptAsync(Func<Task<Exchange>> send, NodeClient target)
    {
        await _disrupting.WaitAsync();
        try
        {
            Exchange exchange = await send();
            (await target.Http.DeleteAsync(new Uri(target.Node.ClientUri, "/v1/isolation"))).Dispose();
            foreach (NodeConfig node in target.Nodes)
            {
                // Adding a node that is a member already has no effect.
                await _cluster.TakeInAsync(node);
                await _cluster.WaitForRoleAsync(node.Id, "voter");
            }

            return exchange;
        }
        finally
        {
            _disrupting.Release();
        }
    }
}

/// <summary>The seed and the bounds of a <see cref="RequestRun"/>. It ends at whichever bound it reaches first.</summary>
public sealed record RequestRunOptions
{
    /// <summary>Selects the requests.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>The number of the first episode, to replay a failure.</summary>
    public int FirstEpisode { get; init; }

    /// <summary>The maximum number of episodes.</summary>
    public int Episodes { get; init; } = 1_000_000;

    /// <summary>No episode starts after this time.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(30);
}
