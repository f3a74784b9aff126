using Wiber.Node.Broker;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;

namespace Wiber.Node.Host;

/// <summary>Lets the broker read messages from the log and the archive.</summary>
internal sealed class StoreLogReader(LogStore store, ArchiveStore archive) : ILogReader
{
    public LogIndex PreviousIndex => store.PreviousIndex;

    public ArchiveView Archive => archive.View;

    public SelectedEntries? Read(LogIndex from, LogIndex to, TagRange tags, int bytesMax, Func<int, byte[]>? allocate = null)
    {
        store.NoteReader();
        try
        {
            return store.Read(from, to, tags, bytesMax, allocate);
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            // The node keeps serving while it repairs the record, as it does for an archive block.
            throw new ArchiveCorruptException(exception.Message, exception);
        }
    }
}
