using Wiber.Client;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Admin.Diagnostics;

/// <summary>Surveys a cluster for doctor, alerts and the views. Unlike a health probe, it waits for every node.</summary>
internal static class ClusterCheckReader
{
    /// <summary>Queries the nodes. The cost does not depend on the number of topics, groups or schedules, so a view can poll this.</summary>
    public static async Task<ClusterCheck> ReadAsync(WiberClient client, IClusterAdvice advice, CancellationToken cancellationToken)
    {
        ClusterStatus status = await client.GetClusterStatusAsync(cancellationToken).ConfigureAwait(false);
        return new ClusterCheck(status, await NodeAnswers.AskAsync(client, status, cancellationToken).ConfigureAwait(false), advice);
    }
}
