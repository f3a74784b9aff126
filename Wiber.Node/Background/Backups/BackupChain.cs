using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Platform.Backups;

namespace Wiber.Node.Background.Backups;

/// <summary>Checks that entries form the log that a manifest describes. Both creating and restoring a backup use it.</summary>
internal sealed class BackupChain(BackupManifest manifest)
{
    public LogLink Last { get; private set; } =
        new(new LogIndex(manifest.PreviousIndex), new Term(manifest.PreviousTerm), manifest.PreviousChecksum);

    public bool IsComplete => Last.Index.Value == manifest.LastIndex && Last.Term.Value == manifest.LastTerm;

    /// <summary>Returns false if the entry is not the next one.</summary>
    public bool TryAdd(LogEntry entry)
    {
        LogRecordHeader header = entry.Header;
        bool follows = header.Index == Last.Index.Next
            && header.Chain == Last.Checksum
            && header.Term >= Last.Term
            && header.Term.Value <= manifest.LastTerm
            && header.Group == PeerProtocol.Group;
        Last = follows ? LogLink.To(header) : Last;
        return follows;
    }
}
