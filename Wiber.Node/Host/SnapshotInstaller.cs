using Wiber.Node.Broker.StateMachine;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Replica;
using Wiber.Node.Storage;

namespace Wiber.Node.Host;

/// <summary>
/// Puts a snapshot that was received whole into the broker. Called by the applying thread, between two entries.
/// </summary>
internal sealed class SnapshotInstaller(
    LogStore log, MessageBroker broker, Action<bool> onDiskFull, ILogger logger, CancellationToken stopping)
{
    private static readonly TimeSpan FullDiskPause = TimeSpan.FromSeconds(1);

    /// <summary>Installs it and removes it.</summary>
    /// <exception cref="OperationCanceledException">The node stops; it is installed at the next start.</exception>
    /// <exception cref="InvalidSnapshotException">It cannot be used; it is removed, so that the next start asks for
    /// another.</exception>
    public void Install(InstallJob job)
    {
        for (bool wasFull = false; ; wasFull = true)
        {
            try
            {
                Read(job);
                log.DropReceivedSnapshot(job.SnapshotId);
                if (wasFull)
                {
                    onDiskFull(false);
                }

                return;
            }
            catch (InvalidSnapshotException)
            {
                log.DropReceivedSnapshot(job.SnapshotId);
                throw;
            }
            catch (BrokerStoreFullException exception)
            {
                if (!wasFull)
                {
                    logger.LogError("not enough disk space to install the snapshot: {Reason}; retrying", exception.Message);
                    onDiskFull(true);
                }

                stopping.WaitHandle.WaitOne(FullDiskPause);
                stopping.ThrowIfCancellationRequested();
            }
        }
    }

    private void Read(InstallJob job)
    {
        using Stream? snapshot = log.OpenReceivedSnapshot(job.SnapshotId);
        Invariant.Require(snapshot is not null, "the snapshot to install is missing");
        broker.Install(snapshot!, stopping);
        logger.LogInformation(
            "SNAPSHOT -> installed the snapshot at entry {Index}, {Bytes} bytes", job.StateIndex, snapshot!.Length);
    }
}
