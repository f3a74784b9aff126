using Wiber.Node.Peers;
using Wiber.Node.Raft;
using Wiber.Node.Storage;
using Wiber.Node.Storage.Archive;
using Wiber.Node.Storage.Repair;

namespace Wiber.Node.Background.Recovery;

/// <summary>Reads a closed data folder, and finds its first fault. It reads on after that, so that its account is complete.</summary>
internal sealed class FolderInspection
{
    private static readonly PlacedMembership NoMembers = new(LogIndex.Zero, Membership.Unknown);

    private readonly IDisk _disk;

    /// <param name="disk">The data folder.</param>
    /// <param name="options">The node that the folder must belong to.</param>
    /// <param name="applied">The last entry that the state store has applied.</param>
    /// <exception cref="StorageException">The folder belongs to another node or to a newer release.</exception>
    public FolderInspection(IDisk disk, LogStoreOptions options, LogIndex applied)
    {
        _disk = disk;
        ConflictMark? conflict = ConflictMark.Read(disk);
        Fault = conflict is null ? null : new DataFault.Conflict(conflict, conflict.ToException(disk).Message);
        ulong? number = Read<ulong?>(() => ReadIdentity(options), LostIdentity) ?? CommitMark.ReadDiskNumber(disk);
        OwnerStamp.VerifyAll(disk, number ?? 0);
        Term? term = Read<Term?>(ReadTerm, LostVote);

        var log = new ClosedLog(disk, options.Group, term ?? LogEnd.Unknown.Term, number);
        if (term < log.Newest.Term)
        {
            Fault ??= LostVote($"{disk.Root}/{StorageLayout.Vote}: corrupt: the stored Raft vote is older than the log");
        }

        PlacedMembership? first = Read(
            () => ReadMembers(log), cause => new DataFault.LogStart(log.PreviousIndex, log.Previous, cause) { MembershipIndex = log.FirstMembership });
        InspectLog(log, applied, LogIndex.Max(applied, CommitMark.Read(disk, number)));
        Read(ReadSnapshot, cause => new DataFault.Dispensable(StorageLayout.ReceivedSnapshot, cause));
        LogIndex archived = Read(ReadManifest, cause => new DataFault.Manifest(cause));

        var id = new NodeId(options.NodeId.Value, number ?? 0);
        PlacedMembership members = log.Membership ?? first ?? NoMembers;

        // The mark of a restore matters only until the node has bootstrapped its cluster.
        Read(
            () => RestoredMark.Read(disk),
            cause => members.Membership.Find(id) is null ? Unusable(cause) : new DataFault.Dispensable(StorageLayout.Restored, cause));
        var report = new PeerLog(options.ClusterName, id, members);

        // The entries of a conflicting history say nothing about the one that the other nodes continue.
        Report = conflict is not null ? report : report with
        {
            Traits = PeerTraits.Recovering | (members.Membership.IsVoter(id) && Fault is not DataFault.Unusable ? PeerTraits.Electable : 0),
            Start = log.Previous is { } start && (first is not null || start == LogLink.Start) ? new LogReset(start, first ?? NoMembers) : null,
            Term = term ?? log.Newest.Term,
            End = log.Intact,
            Synced = log.IsUnreadable ? log.Possible : log.Synced,
            Possible = LogEnd.Max(log.Possible, UncertainEnd.Read(disk)),
            Committed = log.EndAt(LogIndex.Max(applied, archived)),
        };
    }

    /// <summary>Null if the node can open the folder.</summary>
    public DataFault? Fault { get; private set; }

    public PeerLog Report { get; }

    private static DataFault Unusable(string cause) => new DataFault.Unusable(cause);

    private DataFault LostIdentity(string cause) => CorruptFolder.IsUnfinished(_disk) ? Unusable(cause) : new DataFault.Identity(cause);

    private DataFault LostVote(string cause) => CorruptFolder.IsUnfinished(_disk) ? Unusable(cause) : new DataFault.Vote(cause);

    private void InspectLog(ClosedLog log, LogIndex applied, LogIndex synced)
    {
        if (log.Previous is null)
        {
            string cause = $"{_disk.Root}/{StorageLayout.LogFolder}: corrupt: the first segment is missing, or its header is invalid";
            Fault ??= new DataFault.LogStart(log.PreviousIndex, log.Previous, cause) { IsUnreadable = log.IsUnreadable };
        }
        else if (Read(() => log.FindGap(synced), Unusable) is { } gap)
        {
            Fault ??= new DataFault.Entries(gap, applied) { IsUnreadable = log.IsUnreadable || gap.IsUnreadable };
        }
    }

    private T? Read<T>(Func<T> read, Func<string, DataFault> toFault)
    {
        try
        {
            return read();
        }
        catch (StorageException exception) when (exception.IsCorruption)
        {
            Fault ??= toFault(exception.Message) with { IsUnreadable = exception.IsUnreadable };
            return default;
        }
    }

    private ulong ReadIdentity(LogStoreOptions options) => NodeIdentity.Read(_disk, options)?.Disk
        ?? throw StorageException.Corrupt($"{_disk.Root}/{StorageLayout.Identity}: the file is missing");

    private Term? ReadTerm()
    {
        using var vote = VoteFile.Open(_disk, isNew: false);
        return vote.State.Term;
    }

    private PlacedMembership? ReadMembers(ClosedLog log)
    {
        using var members = MembersFile.Open(_disk, isNew: false);
        members.Require(_disk, log.PreviousIndex, log.FirstMembership);

        // The log of a restored cluster can start before its first membership.
        return members.At(log.PreviousIndex) ?? NoMembers;
    }

    private ReceivedSnapshot? ReadSnapshot()
    {
        using ReceivedSnapshotFile? snapshot = _disk.Exists(StorageLayout.ReceivedSnapshot) ? ReceivedSnapshotFile.Open(_disk) : null;
        return snapshot?.State;
    }

    private LogIndex ReadManifest() => _disk.Exists(ArchiveManifest.Path) ? ArchiveManifest.Read(_disk).Through
        : ListedFile.ListPaths(_disk).Any() ? throw ArchiveManifest.Unusable(_disk, "is missing")
        : LogIndex.Zero;
}
