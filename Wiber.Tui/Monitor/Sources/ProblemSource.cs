using Wiber.Admin.Diagnostics;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;
using Wiber.Tui.Monitor.Events;
using Wiber.Tui.Monitor.Keys;

namespace Wiber.Tui.Monitor.Sources;

/// <summary>Polls the cluster's list of problems.</summary>
internal sealed class ProblemSource(NodeRoster roster, WiberClientOptions options, EventQueue queue)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            // The checks compare the membership with the client's configuration, so an added node needs a new client.
            ClusterConfig config = roster.Config;
            using var client = new WiberClient(config, options);
            while (roster.Config.Nodes.SequenceEqual(config.Nodes))
            {
                await queue.PostAsync(new MonitorEvent.ProblemsFound(await FindAsync(client, cancellationToken)), cancellationToken);
                await Task.Delay(Interval, cancellationToken);
            }
        }
    }

    private async Task<ClusterProblem[]> FindAsync(WiberClient client, CancellationToken cancellationToken)
    {
        try
        {
            return (await ClusterCheckReader.ReadAsync(client, new MonitorAdvice(), cancellationToken)).FindProblems();
        }
        catch (WiberApiException error)
        {
            return [new ClusterProblem(ClusterFinding.Error("Access", roster.Config.Name, error.LocalMessage, null), ProblemSubject.Cluster)];
        }
    }
}
