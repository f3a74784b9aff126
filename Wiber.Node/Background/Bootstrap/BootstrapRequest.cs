using Wiber.Node.Storage;
using Wiber.Protocol.Processes;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// The operator's request to create a cluster. It is a file in the data folder, so neither a bundle nor a rebuilt host can repeat it.
/// </summary>
internal sealed class BootstrapRequest(IDisk disk)
{
    public bool IsPending => disk.Exists(NodeFiles.NewCluster);

    public void Submit()
    {
        if (!IsPending)
        {
            disk.Create(NodeFiles.NewCluster, 0).Dispose();
            disk.SyncFolder("");
        }
    }

    /// <summary>A node that later discards its log must not find the request again.</summary>
    public void Complete()
    {
        if (IsPending)
        {
            disk.Delete(NodeFiles.NewCluster);
            disk.SyncFolder("");
        }
    }
}
