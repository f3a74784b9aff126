using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Client.Security;
using Wiber.Client.Transport;

namespace Wiber.Admin.Diagnostics.Alerts;

/// <summary>
/// Reads a cluster's problems for months: it can start during an outage, and follows changes of the membership.
/// </summary>
internal sealed class ProblemReader : IDisposable
{
    private readonly IReadOnlyList<Uri> _addresses;
    private readonly WiberClientOptions _options;
    private readonly IClusterAdvice _advice;
    private ClusterConfig? _config;
    private WiberClient _client;

    /// <param name="config">The cluster's configuration, or null to discover it.</param>
    /// <param name="addresses">The addresses of a cluster without a configuration file.</param>
    /// <param name="options">The options of the client.</param>
    /// <param name="advice">The commands to suggest as remedies.</param>
    public ProblemReader(ClusterConfig? config, IReadOnlyList<Uri> addresses, WiberClientOptions options, IClusterAdvice advice)
    {
        (_config, _addresses, _options, _advice) = (config, addresses, options, advice);
        _client = Connect(config);
    }

    public string Cluster => _config?.Name ?? NameOf(_addresses);

    /// <summary>Names a cluster that has not responded.</summary>
    public static string NameOf(IEnumerable<Uri> addresses) => string.Join(',', addresses.Select(NodeAddress.Format));

    public async Task<ProblemList> ReadAsync(CancellationToken cancellationToken)
    {
        ClusterCheck check;
        try
        {
            check = await ClusterCheckReader.ReadAsync(_client, _advice, cancellationToken).ConfigureAwait(false);
        }
        catch (WiberApiException error)
        {
            // A new client reads the token and the certificates again.
            await ReconnectAsync(reloads: false, cancellationToken).ConfigureAwait(false);
            const string Remedy = "The watcher cannot see any other problem. Check its token, and the certificates of the nodes.";
            return new ProblemList(Cluster, [ClusterFinding.Error("Access", Cluster, error.LocalMessage, Remedy)], Term: null);
        }

        ClusterStatus status = check.Status;
        ClusterFinding[] problems = [.. check.FindProblems().Select(problem => problem.Finding)];
        bool hasOtherMembers = _config is null || Array.Exists(problems, each => each.Check == NodeCheck.MemberCheck);

        // The operator accepts another cluster by recording its id in the file.
        bool isRejected = _config is { Addresses: null, RequiredCluster: not null } && status.Nodes.Any(node => node.RejectsClusterId);
        if (status.Leader is null ? isRejected : hasOtherMembers)
        {
            await ReconnectAsync(reloads: true, cancellationToken).ConfigureAwait(false);
        }

        string cluster = status.Cluster ?? Cluster;
        NodeStatus? leader = check.Responses.FirstOrDefault(node => node.Node == status.Leader);
        return new ProblemList(
            cluster,
            Array.ConvertAll(problems, each => each.Target == ClusterSurvey.UnknownName ? each with { Target = cluster } : each),
            check.Term)
        {
            LeaderUptimeMs = leader?.UptimeMs ?? long.MaxValue,
            FailedSchedules =
            [
                .. from run in leader?.WorkProblems ?? []
                   where run is { Kind: WorkProblem.DeadRun, Schedule: not null }
                   select new FailedSchedule(run.Schedule!, run.Run, WorkFindings.OfDeadRun(run, _advice)),
            ],
            SilentNodes =
                [.. status.Nodes.Select(node => node.Id).OfType<string>().Except(check.Responses.Select(node => node.Node))],
        };
    }

    public void Dispose() => _client.Dispose();

    private WiberClient Connect(ClusterConfig? config) => config is null ? new(_addresses, _options) : new(config, _options);

    private async Task ReconnectAsync(bool reloads, CancellationToken cancellationToken)
    {
        try
        {
            ClusterConfig? config = !reloads ? _config
                : _config is { Addresses: null } ? ClusterConfig.LoadWithEnvironment(_config.FilePath)
                : await ClusterAddresses.DiscoverAsync(_addresses, _options, cancellationToken).ConfigureAwait(false);
            WiberClient client = Connect(config);
            _client.Dispose();
            (_config, _client) = (config, client);
        }
        catch (Exception error) when (
            error is WiberApiException or ClusterConfigException or SecurityFileException or IOException
                or UnauthorizedAccessException)
        {
            // The old client keeps reporting the problem that caused this attempt.
        }
    }
}
