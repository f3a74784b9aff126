using Wiber.Client;
using Wiber.Client.Api;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;

namespace Wiber.Tui.Doctor;

/// <summary>The checks of a cluster, including whether its nodes are those of cluster.toml.</summary>
internal sealed class DoctorRun(ClusterConfig config, WiberClient client)
{
    /// <summary>The nodes, as far as they answer, and whether they are those that are meant.</summary>
    public async Task<IReadOnlyList<ClusterFinding>> CheckClusterAsync(CancellationToken cancellationToken)
    {
        ClusterStatus status;
        try
        {
            status = await client.GetClusterStatusAsync(cancellationToken);
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Untrusted)
        {
            // The findings about this machine, such as an expired certificate, may explain it.
            return [ClusterFinding.Error("Access", config.Name, error.LocalMessage, "Without access, use wiber doctor --machine.")];
        }

        IReadOnlyList<NodeStatus> answers = await NodeAnswers.AskAsync(client, status, cancellationToken);
        return
        [
            .. answers
                .Where(answer => answer.Cluster is { } cluster && cluster != config.Name)
                .Select(answer => ClusterFinding.Error(
                    "Identity",
                    answer.Node,
                    $"the node at this address belongs to cluster {answer.Cluster}, not to {config.Name}",
                    $"Check the node's port in {config.FilePath}.")),
            .. new ClusterCheck(status, answers, new ConsoleAdvice()).Run(),
        ];
    }
}
