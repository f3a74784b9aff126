using Wiber.Node.Background.Digests;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Protocol.Files;

namespace Wiber.Node.Background;

/// <summary>Decides which failures of background work are retried. All others stop the node.</summary>
internal static class FailurePolicy
{
    public const int RetryMs = 1_000;

    /// <summary>
    /// Whether the failure left the stored data in a known state. A failed write or sync of the log does not, and reaches a job as
    /// a plain <see cref="StorageException"/>.
    /// </summary>
    public static bool IsTransient(Exception exception) =>
        exception is FileAccessException or DiskFullException or BrokerStoreFullException or ArchiveCorruptException or UnconfirmedStateException
        || PhysicalErrors.IsAccessError(exception)
        || (exception is IOException && DiskErrors.IsFull(exception.HResult));
}
