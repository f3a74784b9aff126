using Wiber.Admin.Diagnostics;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Client.Diagnostics;
using Wiber.Client.Problems;

namespace Wiber.Tui.Doctor;

/// <summary>The checks of a cluster, or the reason why this machine has no access to it.</summary>
internal sealed class DoctorRun(ClusterConfig config, WiberClient client)
{
    public async Task<IEnumerable<ClusterFinding>> CheckClusterAsync(CancellationToken cancellationToken)
    {
        try
        {
            return (await ClusterCheckReader.ReadAsync(client, new ConsoleAdvice(), cancellationToken)).Run();
        }
        catch (WiberApiException error) when (error.Code is WiberErrorCodes.Unauthorized or WiberErrorCodes.Untrusted)
        {
            // The findings about this machine, such as an expired certificate, may explain it.
            return [ClusterFinding.Error("Access", config.Name, error.LocalMessage, "Without access, use wiber doctor --machine.")];
        }
    }
}
