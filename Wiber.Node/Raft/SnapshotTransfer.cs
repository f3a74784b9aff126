namespace Wiber.Node.Raft;

/// <summary>
/// A snapshot in transit to a follower, one chunk at a time. Only a reply that advances the offset releases a full chunk. At the
/// start and after a timeout, the leader sends a probe instead: the first few bytes of the chunk. A follower that lacks them
/// advances; one that is still receiving the chunk, or is not ready for it, does not. So a slow link carries no chunk twice.
/// </summary>
internal sealed class SnapshotTransfer
{
    private const int ProbeBytes = 128;

    private int _ticksSinceSent;
    private bool _hasAdvanced;

    /// <summary>The size of the largest chunk that was sent for the current offset.</summary>
    public int InflightBytes { get; private set; }

    /// <summary>Which snapshot; 0 until its first piece was read.</summary>
    public ulong SnapshotId { get; private set; }

    /// <summary>So much of it is on the follower's disk.</summary>
    public long Offset { get; private set; }

    public long TotalBytes { get; private set; }

    /// <summary>A snapshot of an older state leaves a gap before the follower's log.</summary>
    public LogIndex StateIndexMin { get; private set; }

    /// <summary>A piece is being read, or on its way.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>A piece is being read.</summary>
    public bool IsLoading { get; private set; }

    /// <summary>Starts to read the next chunk, and returns its maximum size.</summary>
    public int Load(int chunkBytesMax)
    {
        int bytes = _hasAdvanced ? chunkBytesMax : Math.Min(ProbeBytes, chunkBytesMax);
        _hasAdvanced = false;
        IsBusy = true;
        IsLoading = true;
        return bytes;
    }

    /// <summary>Discards a chunk because the offset has changed while it was read.</summary>
    public void Reload() => IsBusy = IsLoading = false;

    /// <summary>A piece goes out; if it is the first of another snapshot, everything begins anew.</summary>
    public void Send(SnapshotPiece piece)
    {
        if (piece.SnapshotId != SnapshotId)
        {
            Invariant.Require(piece.Offset == 0);
            SnapshotId = piece.SnapshotId;
            Offset = 0;
        }

        TotalBytes = piece.TotalBytes;
        InflightBytes = Math.Max(InflightBytes, piece.Data.Length);
        Wait();
    }

    /// <summary>There is nothing to send now; asks again later.</summary>
    public void Wait()
    {
        IsLoading = false;
        _ticksSinceSent = 0;
    }

    /// <summary>
    /// What there is is no use, or no more: begins with a new snapshot. If not even a new one was, it does so a little later.
    /// </summary>
    public void Restart()
    {
        IsBusy = SnapshotId == 0;
        SnapshotId = 0;
        Offset = 0;
        Wait();
    }

    /// <summary>The follower told how old the state may be at most.</summary>
    public void Need(LogIndex stateIndexMin) => StateIndexMin = LogIndex.Max(StateIndexMin, stateIndexMin);

    /// <summary>The follower has so much.</summary>
    /// <returns>Whether that is all of it.</returns>
    public bool Received(long offset)
    {
        if (offset != Offset)
        {
            _hasAdvanced = offset > Offset;
            Offset = Math.Min(offset, TotalBytes);
            InflightBytes = 0;

            // A follower that starts over is fetching the archive or installing another snapshot, which takes time.
            IsBusy = IsLoading || Offset == 0;
        }

        return Offset == TotalBytes;
    }

    /// <summary>One tick of time went by; a chunk that is not acknowledged in time is followed by a probe.</summary>
    public void Tick(int patienceTicks)
    {
        if (IsBusy && !IsLoading && ++_ticksSinceSent >= patienceTicks)
        {
            IsBusy = false;
        }
    }
}

/// <summary>
/// How much of which snapshot is on this node's disk. Once it is whole it waits there until the log reaches it.
/// </summary>
public readonly record struct ReceivedSnapshot(
    ulong SnapshotId, LogIndex StateIndex, Term StateTerm, long TotalBytes, long ReceivedBytes)
{
    public bool IsWhole => ReceivedBytes == TotalBytes;
}

/// <summary>A piece of this node's own snapshot, read for a follower.</summary>
/// <param name="SnapshotId">Never 0, and never the same for two snapshots.</param>
/// <param name="StateIndex">The snapshot is the state machine after this entry.</param>
/// <param name="TotalBytes">The size of the whole snapshot.</param>
/// <param name="Offset">Where this piece begins; 0 if the snapshot that was asked for is gone and this is the first of
/// another.</param>
/// <param name="Data">Its bytes.</param>
public sealed record SnapshotPiece(
    ulong SnapshotId, LogIndex StateIndex, long TotalBytes, long Offset, ReadOnlyMemory<byte> Data);
