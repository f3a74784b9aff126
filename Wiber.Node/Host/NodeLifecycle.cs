using Wiber.Node.Background.Digests;
using Wiber.Node.Background.Recovery;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Storage;
using Wiber.Protocol.Files;

namespace Wiber.Node.Host;

/// <summary>The phases of a node's process.</summary>
internal enum NodePhase
{
    /// <summary>It reads cluster.toml, and claims its data folder.</summary>
    Starting,

    /// <summary>It opens its files, and takes part in the cluster.</summary>
    Serving,

    /// <summary>Its files are closed, and the <see cref="RecoveryRule"/> decides what happens to them.</summary>
    Recovering,

    /// <summary>It could not open or repair its files on a full disk.</summary>
    WaitingForSpace,

    Stopped,
}

/// <summary>The transitions between the phases, and all state that outlives one. It is pure, so the simulator runs it too.</summary>
internal sealed class NodeLifecycle
{
    private const int BackoffMs = 1_000;
    private const int UnexplainedMax = 3;
    private const long RepeatMs = 60_000;

    private int _unexplained;
    private long? _failedMs;
    private bool _hasDiverged;

    public NodePhase Phase { get; private set; }

    /// <summary>The time to wait before the current phase, so that a recurring failure causes no busy loop.</summary>
    public int DelayMs { get; private set; }

    /// <summary>Why the folder must be rebuilt even if its files look intact; null if it need not.</summary>
    public string? Unusable { get; private set; }

    /// <inheritdoc cref="DigestParts.RebuildAllowedAtMs"/>
    public long RebuildAllowedAtMs { get; private set; }

    /// <summary>The current phase has ended normally. For <see cref="NodePhase.Serving"/>, that is an operator's restart.</summary>
    public void Complete()
    {
        RebuildAllowedAtMs = Phase == NodePhase.Serving ? 0 : RebuildAllowedAtMs;
        Phase = Phase != NodePhase.Starting ? NodePhase.Starting : Unusable is null ? NodePhase.Serving : NodePhase.Recovering;
        DelayMs = 0;
    }

    /// <summary>A step of the recovery has ended.</summary>
    public void Recovered(RecoveryAction action, long nowMs)
    {
        if (action is not (RecoveryAction.Serve or RecoveryAction.Wait))
        {
            (_unexplained, _failedMs) = (0, null);
        }

        if (action is RecoveryAction.Rebuild)
        {
            RebuildAllowedAtMs = _hasDiverged ? nowMs + DigestJob.RebuildIntervalMs : RebuildAllowedAtMs;
            (Unusable, _hasDiverged) = (null, false);
        }

        if (action is RecoveryAction.Serve or RecoveryAction.Rebuild)
        {
            Complete();
        }
    }

    /// <summary>The current phase has failed.</summary>
    public void Fail(Exception failure, long nowMs)
    {
        StorageException? corruption = FindCorruption(failure);
        bool isRepeated = nowMs - _failedMs < RepeatMs;
        (_failedMs, DelayMs) = (nowMs, isRepeated ? BackoffMs : 0);
        if (failure is IDiskFullError || (failure is IOException && DiskErrors.IsFull(failure.HResult)))
        {
            (Phase, DelayMs) = (NodePhase.WaitingForSpace, 0);
        }
        else if (Phase == NodePhase.Serving && (corruption is not null || failure is DivergedException))
        {
            // Corruption that keeps ending the node, but that no inspection finds, leaves only a rebuild.
            _unexplained = (isRepeated ? _unexplained : 0) + (corruption is { IsUnreadable: false } ? 1 : 0);
            _hasDiverged = failure is DivergedException;
            Unusable = _hasDiverged || _unexplained > UnexplainedMax ? failure.Message : null;
            Phase = NodePhase.Recovering;
        }
        else
        {
            // The next start replaces a corrupt state store. A recovery starts over if a file was locked or changed under it.
            bool isRetried = failure is BrokerStoreException { IsCorrupt: true } or StateFetchedException
                || (Phase == NodePhase.Recovering && (corruption is not null || failure is FileAccessException));
            _unexplained = 0;
            Phase = isRetried ? NodePhase.Starting : NodePhase.Stopped;
        }
    }

    private static StorageException? FindCorruption(Exception? failure) => failure is null or StorageException { IsCorruption: true }
        ? (StorageException?)failure
        : FindCorruption(failure.InnerException);
}
