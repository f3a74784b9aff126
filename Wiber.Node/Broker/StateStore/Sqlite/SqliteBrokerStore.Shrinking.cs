using Wiber.Node.Storage.Space;

namespace Wiber.Node.Broker.StateStore.Sqlite;

// Returns the space of removed messages to the file system.
internal sealed partial class SqliteBrokerStore
{
    /// <summary>Fewer free pages stay in the file, for new rows.</summary>
    private const long FreeBytesMin = 1024 * 1024;

    private const long StepBytesMin = 64 * 1024;
    private const long StepBytesMax = 4 * 1024 * 1024;

    /// <summary>A rebuild blocks writes, and holds the whole database in memory.</summary>
    private const long RebuildBytesMax = 128 * 1024 * 1024;

    /// <summary>Moving a page also writes its parent and the pointer map.</summary>
    private const int WriteFactor = 3;

    private bool _isIdle;
    private bool _isShrinking;

    /// <inheritdoc cref="SqliteFiles.MeasureBytes"/>
    public long DiskBytes => _files.MeasureBytes();

    /// <summary>
    /// Does one step. Shrinking starts when a quarter of the file is free, and ends when no page is. Returns whether the next step
    /// should follow soon.
    /// </summary>
    public bool Shrink()
    {
        // A copy prevents checkpoints, so every step would add to the write-ahead log.
        if (!_copyGate.TryEnter())
        {
            return false;
        }

        try
        {
            return Use(Shrink);
        }
        finally
        {
            _copyGate.Exit();
        }
    }

    private bool Shrink(SqliteSession session)
    {
        // Sweeps advance with each change, but an idle or full cluster has none.
        bool hasSwept = _isIdle && session.IsSweeping && TryWrite(SpacePurpose.Rewrite, StepBytesMin, () => session.Write(null));
        _isIdle = true;
        _isShrinking = session.FreeBytes > (_isShrinking ? 0 : Math.Max(FreeBytesMin, session.UsedBytes / 3));
        return (_isShrinking && TryVacuum(session)) || (hasSwept && Space.Level >= SpaceLevel.Low);
    }

    private bool TryVacuum(SqliteSession session)
    {
        long stepBytes = Math.Clamp(Space.Available(SpacePurpose.Rewrite) / WriteFactor, StepBytesMin, StepBytesMax);
        long writtenBytes = session.IsIncremental ? WriteFactor * stepBytes : session.UsedBytes;
        return writtenBytes <= RebuildBytesMax && TryWrite(SpacePurpose.Reclaim, writtenBytes, () => session.Vacuum(stepBytes));
    }

    private bool TryWrite(SpacePurpose purpose, long bytes, Action write)
    {
        using IDisposable? reservation = Session.IsWalFull ? null : Space.TryReserve(purpose, bytes);
        if (reservation is not null)
        {
            write();
        }

        LimitWal();
        return reservation is not null;
    }
}
