using Wiber.Node.Raft;
using Wiber.Node.Storage;

namespace Wiber.Node.Replica;

/// <summary>Runs a replica on real or simulated threads. Services can hold it before the replica exists.</summary>
internal interface IReplicaHost : IReplicaOutput
{
    /// <summary>Whether the log or the state store waits for free space.</summary>
    public bool IsDiskFull { get; }

    /// <summary>The replica is bound late, because it needs services that read its status.</summary>
    public void Attach(Replica replica);

    public ReplicaStatus GetStatus();

    /// <inheritdoc cref="ReplicaLoop.TryBring"/>
    public bool TryBring(ReplicaEvent next);

    /// <inheritdoc cref="StorageThread.RequestRemovePrefix"/>
    public void RequestRemovePrefix(LogIndex lastRemoved);

    public void OnRoleChanged(RoleChange change);

    /// <inheritdoc cref="ReplicaOptions.OnEvent"/>
    public void OnEvent(RaftEvent happened);

    /// <inheritdoc cref="ReplicaOptions.OnHandover"/>
    public void OnHandover(NodeId target, string reason);
}
