namespace Wiber.Node.Raft;

// Snapshots for followers that need entries which are gone: Raft §7. A snapshot is the state store at an index. The follower fetches
// older messages from the archive first, and the entries that are left follow as usual.
public sealed partial class RaftCore
{
    private ReceivedSnapshot? _received;
    private bool _isInstalling;

    /// <summary>
    /// The state machine has not applied all that the log no longer holds, and no snapshot is at hand: it can go on only with one
    /// from the leader.
    /// </summary>
    public bool IsStateMissing { get; private set; }

    /// <summary>
    /// The index of the snapshot that waits on the disk to be installed, all of it durable; 0 if there is none.
    /// </summary>
    public LogIndex AwaitedStateIndex =>
        Conflict is null && IsReceivedDurable && _received is { IsWhole: true } whole ? whole.StateIndex : LogIndex.Zero;

    /// <summary>Which snapshot that is.</summary>
    public ulong AwaitedSnapshotId => IsReceivedDurable && _received is { IsWhole: true } whole ? whole.SnapshotId : 0;

    /// <summary>
    /// The entries up to here are committed and will not be applied, because a received snapshot includes their effects. They can be
    /// removed once the archive has their messages.
    /// </summary>
    internal LogIndex SupersededIndex { get; private set; }

    /// <summary>Whether the entries after the commit index can never be committed, because others were committed instead.</summary>
    private bool HasDivergentSuffix => _log.TermAt(CommitIndex.Next) is { } term && _log.RemovedTerms.Contradicts(CommitIndex.Next, term);

    private bool IsReceivedDurable => _unwrittenChunks.Count == 0 && _receivedSequence <= _persistedSequence;

    /// <summary>The snapshot on the disk is being taken over by the state machine: until that is done it must stay.</summary>
    public void BeginInstall() => _isInstalling = true;

    /// <summary>The state machine has taken over the snapshot.</summary>
    public void EndInstall()
    {
        _isInstalling = false;
        _received = null;
    }

    /// <summary>A piece that <see cref="SnapshotLoad"/> asked for was read; nothing if that was not possible now.</summary>
    public void SnapshotLoaded(NodeId peer, SnapshotPiece? piece)
    {
        if (FindFollower(peer) is not { Transfer: { IsLoading: true } transfer })
        {
            return;
        }

        bool isOfAnother = piece is { Offset: > 0 } && piece.SnapshotId != transfer.SnapshotId;
        if (piece is null || piece.StateIndex > CommitIndex || piece.StateIndex < transfer.StateIndexMin || isOfAnother)
        {
            transfer.Wait();
        }
        else if (piece.StateIndex < PreviousIndex)
        {
            // The log moved on meanwhile: between this state and the log there would be a gap.
            transfer.Restart();
        }
        else if (piece.SnapshotId == transfer.SnapshotId && piece.Offset != transfer.Offset)
        {
            transfer.Reload();
        }
        else
        {
            transfer.Send(piece);
            Term stateTerm = _log.TermAt(piece.StateIndex)!.Value;
            Send(
                peer,
                new InstallSnapshot(
                    CurrentTerm,
                    new SnapshotChunk(
                        piece.SnapshotId, piece.StateIndex, stateTerm, piece.TotalBytes, piece.Offset, piece.Data),
                    new LogReset(_log.Previous, _memberships.At(PreviousIndex))
                    {
                        Terms = piece.Offset == 0 ? _log.RemovedTerms : TermHistory.Empty,
                    }));
        }
    }

    /// <summary>Entries up to this one were removed from the disk; all of them are committed and applied.</summary>
    public void PrefixRemoved(LogLink last)
    {
        if (last.Index <= PreviousIndex)
        {
            return;
        }

        Invariant.Require(last.Index <= CommitIndex, "an entry that is not committed was removed");
        _log.RemovePrefix(last);
        _memberships.RemovePrefix(last.Index);
    }

    /// <summary>The state machine waits for the log to reach the received snapshot.</summary>
    internal void AwaitInstall() => SupersededIndex = LogIndex.Max(SupersededIndex, LogIndex.Min(ApplicableIndex, AwaitedStateIndex));

    private bool IsBehindLog(Progress follower) => follower.Next <= _log.PreviousIndex;

    private void ContinueSnapshot(Progress follower)
    {
        SnapshotTransfer transfer = follower.Transfer ??= new SnapshotTransfer();
        if (!transfer.IsBusy)
        {
            int bytes = transfer.Load(_options.SnapshotChunkBytesMax);
            _snapshotLoads.Add(new SnapshotLoad(follower.Id, transfer.SnapshotId, transfer.Offset, bytes, transfer.StateIndexMin));
        }
    }

    private void TickSnapshots() =>
        Array.ForEach(_followers, follower => follower.Transfer?.Tick(_options.ElectionTimeoutTicksMax));

    private void OnInstallSnapshotReply(NodeId from, InstallSnapshotReply reply)
    {
        if (Role != Role.Leader || FindFollower(from) is not { } follower)
        {
            return;
        }

        NoteReached(follower);
        if (follower.Transfer is not { } transfer || transfer.SnapshotId != reply.SnapshotId || transfer.SnapshotId == 0)
        {
            return;
        }

        if (reply.NextOffset > transfer.Offset)
        {
            NoteAcknowledged(follower);
        }

        transfer.Need(reply.StateIndexMin);
        if (transfer.Received(reply.NextOffset))
        {
            follower.Transfer = null;
            follower.NeedsState = false;
            if (IsBehindLog(follower))
            {
                follower.Probe(PreviousIndex.Next);
            }
        }
    }

    private void OnInstallSnapshot(NodeId from, InstallSnapshot request)
    {
        Follow(from);
        SnapshotChunk chunk = request.Chunk;
        LogLink link = request.Base.Link;
        Invariant.Require(link.Index <= chunk.StateIndex, "there would be a gap between the snapshot and the log");
        if (ContradictsCommitted(link.Index, link.Term) || request.Base.Terms.Contradicts(CommitIndex, EndAt(CommitIndex).Term))
        {
            EnterConflict(_log.ListTerms(CommitIndex).FindLastCommon(request.Base.Terms));
            return;
        }

        bool hasLog = link.Index <= CommitIndex
            || (_log.TermAt(link.Index) == link.Term && !Has(RaftDefects.ResetsMatchingLog));
        if (hasLog)
        {
            CommitIndex = LogIndex.Max(CommitIndex, link.Index);
        }
        else
        {
            CommitMatchingPrefix(request.Base);
        }

        if (hasLog && !IsStateMissing)
        {
            // Late or repeated: there is nothing in it that this node does not have, though the disk may still be at it.
            SendPromise(from, new InstallSnapshotReply(CurrentTerm, chunk.SnapshotId, chunk.TotalBytes, LogIndex.Zero));
            return;
        }

        NoteSnapshot(chunk, hasLog);
        LogIndex stateIndexMin = LogIndex.Max(PreviousIndex, SupersededIndex);
        if (hasLog && chunk.StateIndex < stateIndexMin)
        {
            // Between this state and the log there would be a gap. The leader has a newer one soon: it applied what this node did
            // before it removed these entries.
            Send(from, new InstallSnapshotReply(CurrentTerm, chunk.SnapshotId, 0, stateIndexMin));
            return;
        }

        if (!hasLog && !_options.HasMessagesThrough(link.Index))
        {
            if (HasDivergentSuffix)
            {
                // The node may need that space for the fetch. Truncation needs the chain checksum, which is only on disk after a restart.
                _loads.Add(new LoadRequest(Self, CommitIndex.Next, CommitIndex.Next, 0));
            }

            // The leader probes again after a timeout, by which time the node may have fetched the messages.
            Send(from, new InstallSnapshotReply(CurrentTerm, chunk.SnapshotId, 0, LogIndex.Zero));
            return;
        }

        TakeChunk(chunk);
        long nextOffset = 0;
        if (_received is { } received && received.SnapshotId == chunk.SnapshotId)
        {
            nextOffset = received.ReceivedBytes;
            if (received.IsWhole)
            {
                IsStateMissing = false;
                if (!hasLog)
                {
                    ResetLog(request.Base with { Terms = _log.RemovedTerms });
                }
            }
        }

        SendPromise(from, new InstallSnapshotReply(CurrentTerm, chunk.SnapshotId, nextOffset, LogIndex.Zero));
    }

    /// <summary>
    /// A node frees only committed entries, and may have to free some before a snapshot and its messages fit. AppendEntries cannot
    /// confirm the entries that the leader has deleted.
    /// </summary>
    private void CommitMatchingPrefix(LogReset leader)
    {
        _log.RemovedTerms = _log.RemovedTerms.With(leader.Terms.Ranges).With(leader.Link);
        foreach (TermRange range in _log.RemovedTerms.Ranges)
        {
            // One leader wrote both this entry and the committed one, so the logs match up to here.
            (LogIndex index, Term term) = _log.FindAgreement(range.Last, range.Term);
            if (term == range.Term && index > CommitIndex && index < leader.Link.Index)
            {
                CommitIndex = index;
            }
        }
    }

    private void TruncateDivergentSuffix(LogEntry first)
    {
        // The log may have changed during the read.
        if (Role == Role.Follower && HasDivergentSuffix && first.Index == CommitIndex.Next && _log.TermAt(first.Index) == first.Term)
        {
            TruncateLog(first.Index, first.Header.Chain);
        }
    }

    /// <summary>
    /// Takes a piece if it is the next one, or the first of another snapshot; that has to wait while one is being installed.
    /// </summary>
    private void TakeChunk(SnapshotChunk chunk)
    {
        bool isNext = _received is { } current && current.SnapshotId == chunk.SnapshotId
            ? chunk.Offset == current.ReceivedBytes && !current.IsWhole
            : chunk.Offset == 0;
        if (isNext && !_isInstalling)
        {
            // One that was whole was waiting to be installed, and was needed.
            IsStateMissing |= _received is { IsWhole: true };
            Invariant.Require(chunk.Offset + chunk.Data.Length <= chunk.TotalBytes);
            _unwrittenChunks.Add(chunk);
            _received = new ReceivedSnapshot(
                chunk.SnapshotId, chunk.StateIndex, chunk.StateTerm, chunk.TotalBytes, chunk.Offset + chunk.Data.Length);
        }
    }
}
