using Wiber.Node.Broker.StateStore;
using Wiber.Node.Storage;

namespace Wiber.Node.Api.Problems;

/// <summary>Stops the node when a request of any protocol reveals corruption.</summary>
internal sealed record FatalErrors(Action<Exception> Stop)
{
    public void StopIfCorrupt(Exception exception)
    {
        if (exception is InvariantException or (StorageException and not FileAccessException)
            or BrokerStoreException { IsFileUnavailable: false })
        {
            Stop(exception);
        }
    }
}
