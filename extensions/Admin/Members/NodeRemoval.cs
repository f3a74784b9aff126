using Wiber.Admin.Configuration;
using Wiber.Admin.Processes;
using Wiber.Admin.Services;
using Wiber.Client;
using Wiber.Client.Configuration;
using Wiber.Platform.Processes;

namespace Wiber.Admin.Members;

/// <summary>
/// Removes a node: asks the leader to remove it, stops its process, and deletes it from cluster.toml. If interrupted, running
/// it again completes the remaining steps.
/// </summary>
/// <param name="config">The cluster configuration.</param>
/// <param name="options">The client options.</param>
/// <param name="id">The node ID. It does not have to be in the configuration.</param>
/// <param name="tell">A callback that receives progress messages. It can run on any thread.</param>
internal sealed class NodeRemoval(ClusterConfig config, WiberClientOptions options, string id, Action<string> tell)
{
    /// <summary>Removes the node.</summary>
    /// <exception cref="MemberChangeException">The node does not exist.</exception>
    /// <exception cref="WiberApiException">The cluster rejected the request or did not respond in time.</exception>
    public async Task<MemberChangeResult> RunAsync(CancellationToken cancellationToken = default)
    {
        NodeConfig? node = config.FindNode(id);
        using WiberClient client = new WiberClient(config, options);
        bool wasMember = await RemoveAsync(client, cancellationToken).ConfigureAwait(false);
        if (!wasMember && node is null)
        {
            throw new MemberChangeException(
                $"cannot remove node \"{id}\": it is neither a cluster member nor listed in {config.FilePath}; "
                + "run `wiber node list` to see the members");
        }

        tell(wasMember ? $"removed {id} from the cluster" : $"{id} was not a member");
        if (node is not null)
        {
            await CleanUpAsync(node, cancellationToken).ConfigureAwait(false);
        }

        return new MemberChangeResult(id, wasMember ? "removed" : "was_no_member", null, null, node?.DataDirectory);
    }

    private async Task<bool> RemoveAsync(WiberClient client, CancellationToken cancellationToken)
    {
        try
        {
            await client.RemoveNodeAsync(id, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (WiberApiException error) when (error.Code == WiberErrorCodes.UnknownNode)
        {
            return false;
        }
    }

    private async Task CleanUpAsync(NodeConfig node, CancellationToken cancellationToken)
    {
        if (await new NodeProcess(config, node).StopAsync(cancellationToken).ConfigureAwait(false) != NodeStopOutcome.WasDown)
        {
            tell($"{id} stopped");
        }

        if (ServiceManager.Find(config, node) is { } services)
        {
            await services.UninstallAsync(node, cancellationToken).ConfigureAwait(false);
            tell($"uninstalled the service of {id}");
        }

        ClusterConfigEditor.RemoveNode(config.FilePath, id);
        tell($"removed {id} from {config.FilePath}");
        if (Directory.Exists(node.DataDirectory))
        {
            tell($"its data remains in {node.DataDirectory}; delete the directory if you no longer need it");
        }
    }
}
