using System.Text;
using Wiber.Client.Processes;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Background.Bootstrap;

/// <summary>
/// Whether this node has learned that it was removed or replaced, or that it belongs to a second cluster. That affects only its
/// clients: Raft keeps running, so a node that is added again, or was misinformed, recovers as soon as a leader replicates to it.
/// A second cluster has a leader of its own, so only an operator ends that verdict, by deleting its file.
/// </summary>
internal sealed class Retirement
{
    private readonly IDisk _disk;

    // Never disposed: sessions may still hold the token, and a source without a timer owns no resources.
    private volatile CancellationTokenSource _retired = new();
    private volatile string? _secondCluster;
    private bool _isStored;
    private bool _isSecondClusterStored;

    /// <param name="disk">The data folder. A file in it keeps the verdict across restarts, when no member may be reachable.</param>
    public Retirement(IDisk disk)
    {
        _disk = disk;
        _isStored = disk.Exists(StorageLayout.Retired);
        _isSecondClusterStored = disk.Exists(NodeFiles.SecondCluster);
        if (_isSecondClusterStored)
        {
            BeginSecondCluster(Encoding.UTF8.GetString(SmallFile.Read(disk, NodeFiles.SecondCluster)));
        }
        else if (_isStored)
        {
            Begin();
        }
    }

    /// <summary>Whether the node serves no clients, for either reason.</summary>
    public bool IsRetired => _retired.IsCancellationRequested;

    /// <summary>Describes both clusters; null unless another cluster lists this node.</summary>
    public string? SecondCluster => _secondCluster;

    /// <summary>The reason why the node serves no clients, if <see cref="IsRetired"/>.</summary>
    public HealthVerdict Reason => _secondCluster is null ? HealthVerdict.Retired : HealthVerdict.SecondCluster;

    /// <summary>Canceled when the node retires. After <see cref="End"/>, this property returns a new token.</summary>
    public CancellationToken Token => _retired.Token;

    public void Begin() => _ = _retired.CancelAsync();

    public void BeginSecondCluster(string description)
    {
        _secondCluster = description;
        Begin();
    }

    public void End()
    {
        if (IsRetired && _secondCluster is null)
        {
            _retired = new CancellationTokenSource();
        }
    }

    /// <summary>Creates or deletes the marker files if the verdict has changed. After an exception, the next call retries.</summary>
    public void Store()
    {
        if (_secondCluster is { } description)
        {
            StoreSecondCluster(description);
            return;
        }

        bool isRetired = IsRetired;
        if (isRetired && !_isStored)
        {
            _disk.Create(StorageLayout.Retired, 0).Dispose();
            _disk.SyncFolder("");
        }
        else if (!isRetired && _isStored && _disk.Exists(StorageLayout.Retired))
        {
            _disk.Delete(StorageLayout.Retired);
        }

        _isStored = isRetired;
    }

    private void StoreSecondCluster(string description)
    {
        if (!_isSecondClusterStored)
        {
            SmallFile.Create(_disk, NodeFiles.SecondCluster, Encoding.UTF8.GetBytes(description));
            _isSecondClusterStored = true;
        }
        else if (!_disk.Exists(NodeFiles.SecondCluster))
        {
            (_secondCluster, _isSecondClusterStored) = (null, false);
            End();
        }
    }
}
