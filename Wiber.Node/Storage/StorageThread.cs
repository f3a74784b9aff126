using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// Writes a store, one thread at a time: syncs block, and must not block the thread pool. A thread that may wait for the disk
/// (<see cref="DiskWait"/>) writes what it has queued itself, which wakes nobody; for all others there is one here. What queues while
/// one sync runs is made durable by the next: that is the group commit. The callbacks run on the thread that writes and must be
/// short.
/// </summary>
internal sealed class StorageThread : IDisposable
{
    /// <summary>Writes in a row by a thread that has other work, too.</summary>
    private const int WritesInRowMax = 4;

    /// <summary>A thread that waits for longer is relieved of its other work.</summary>
    private const int LongWaitMs = 20;

    private readonly LogStore _store;
    private readonly StorageThreadOptions _options;
    private readonly Action<ulong> _onDurable;
    private readonly Action<Exception> _onFailed;
    private readonly Action<bool> _onDiskFull;
    private readonly Action<LogLink> _onPrefixRemoved;
    private readonly Thread _thread;

    private readonly object _gate = new();
    private readonly Queue<PersistBatch> _queue = new();
    private readonly WriteLatency _latency = new();
    private long _queuedBytes;
    private ulong? _lastSequence;
    private LogIndex _removePrefix = LogIndex.Zero;
    private bool _isRemoving;
    private bool _isTaken;
    private bool _hasFailed;
    private DiskWait? _waiting;
    private long _waitsSince;
    private volatile bool _isStopping;

    /// <summary>Starts the thread.</summary>
    /// <param name="store">What it writes; it stays the caller's to dispose.</param>
    /// <param name="options">Limits.</param>
    /// <param name="onDurable">Called with the sequence of the last batch that is durable, and so are all before it.</param>
    /// <param name="onFailed">Called once when the disk failed; nothing is written after that.</param>
    /// <param name="onDiskFull">Called with true when the disk is full, and with false when there is room again.</param>
    /// <param name="onPrefixRemoved">Called with the entry in front of the first one left, after segments were removed.</param>
    public StorageThread(
        LogStore store,
        StorageThreadOptions options,
        Action<ulong> onDurable,
        Action<Exception> onFailed,
        Action<bool> onDiskFull,
        Action<LogLink> onPrefixRemoved)
    {
        _store = store;
        _options = options;
        _onDurable = onDurable;
        _onFailed = onFailed;
        _onDiskFull = onDiskFull;
        _onPrefixRemoved = onPrefixRemoved;
        _thread = new Thread(Run) { IsBackground = true, Name = "storage" };
        _thread.Start();
    }

    public DiskDelay Delay { get; } = new();

    /// <inheritdoc cref="WriteLatency.FastestMs"/>
    public long? FastestWriteMs
    {
        get
        {
            lock (_gate)
            {
                return _latency.FastestMs(Environment.TickCount64);
            }
        }
    }

    /// <summary>Batches that wait, and their bytes, without those that are being written.</summary>
    public (int Batches, long Bytes) Queued
    {
        get
        {
            lock (_gate)
            {
                return (_queue.Count, _queuedBytes);
            }
        }
    }

    /// <summary>
    /// Queues a batch, to be written once <see cref="Begin"/> and <see cref="Write"/> are called. False if the queue is full, or
    /// nothing is written any more: try again after the next durable batch.
    /// </summary>
    public bool TryEnqueue(PersistBatch batch)
    {
        long bytes = Bytes(batch);
        lock (_gate)
        {
            if (_isStopping
                || _queue.Count >= _options.QueuedBatchesMax
                || (_queue.Count > 0 && _queuedBytes + bytes > _options.QueuedBytesMax))
            {
                return false;
            }

            Invariant.Require(_lastSequence is null || batch.Sequence == _lastSequence + 1);
            _lastSequence = batch.Sequence;
            _queue.Enqueue(batch);
            _queuedBytes += bytes;
            return true;
        }
    }

    /// <summary>
    /// Wakes the thread for what is queued, unless the caller writes that itself, or somebody is at it. Sees to it that nobody's
    /// other work waits long for the disk.
    /// </summary>
    public void Begin()
    {
        DiskWait? late = null;
        lock (_gate)
        {
            if (_waiting is not null && Environment.TickCount64 - _waitsSince > LongWaitMs)
            {
                (late, _waiting) = (_waiting, null);
            }

            if (_queue.Count > 0 && !_isTaken && DiskWait.OfThisThread is null)
            {
                Monitor.PulseAll(_gate);
            }
        }

        late?.Relieve();
    }

    /// <summary>Writes what is queued if the calling thread may wait for that, unless another one is at it.</summary>
    public void Write()
    {
        // What is reported leads here again, and is written by the loop below.
        if (DiskWait.OfThisThread is not { IsHeld: false } wait)
        {
            DiskWait.OfThisThread?.Deferred = this;
            return;
        }

        wait.IsHeld = true;
        var batches = new List<PersistBatch>();
        int writes = 0;
        while (writes < WritesInRowMax && TryTake(batches) && TryPersist(batches, wait))
        {
            writes++;
        }

        wait.IsHeld = false;
        if (writes == WritesInRowMax)
        {
            Wake();
        }
    }

    /// <summary>Asks for whole segments up to this entry to be removed, some time after what is queued now.</summary>
    public void RequestRemovePrefix(LogIndex lastRemoved)
    {
        lock (_gate)
        {
            _removePrefix = LogIndex.Max(_removePrefix, lastRemoved);
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Returns when all is gone that was asked to be removed before.</summary>
    public void WaitForRemovals()
    {
        lock (_gate)
        {
            while ((_isRemoving || _removePrefix > LogIndex.Zero) && !_isStopping)
            {
                Monitor.Wait(_gate);
            }
        }
    }

    /// <summary>Makes durable what is queued, unless the disk is full or failed, and ends the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.PulseAll(_gate);
        }

        _thread.Join();
    }

    private static long Bytes(PersistBatch batch)
    {
        long bytes = 0;
        foreach (LogEntry entry in batch.Entries)
        {
            bytes += entry.Record.Length;
        }

        foreach (SnapshotChunk chunk in batch.Chunks)
        {
            bytes += chunk.Data.Length;
        }

        return bytes;
    }

    private void Run()
    {
        var batches = new List<PersistBatch>();
        while (TakeAll(batches) && TryPersist(batches, null))
        {
            // What it leads to may be written by another thread already.
        }
    }

    /// <summary>Writes batches and says so. False if the disk failed: then the turn is never free again.</summary>
    private bool TryPersist(List<PersistBatch> batches, DiskWait? wait)
    {
        try
        {
            if (batches.Count > 0)
            {
                Persist(batches, wait);
            }

            if (wait is null)
            {
                RemoveRequestedPrefix(isWriteWaiting: batches.Count > 0);
            }

            Release(isAway: wait is not null);
            if (batches.Count > 0)
            {
                ulong last = batches[^1].Sequence;
                batches.Clear();
                _onDurable(last);
            }

            return true;
        }
        catch (Exception e)
        {
            lock (_gate)
            {
                _isStopping = true;
                _hasFailed = true;
                _queue.Clear();
                Monitor.PulseAll(_gate);
            }

            _onFailed(e);
            return false;
        }
    }

    private bool TryTake(List<PersistBatch> batches)
    {
        lock (_gate)
        {
            // Only the storage thread removes segments, so other writers must not starve it.
            return !_isTaken && _removePrefix == LogIndex.Zero && (_isTaken = TakeQueued(batches));
        }
    }

    /// <summary>Gives the turn back.</summary>
    /// <param name="isAway">Whether who had it has other work now, so that the thread writes what has queued meanwhile.</param>
    private void Release(bool isAway)
    {
        lock (_gate)
        {
            _isTaken = false;
            if ((isAway && _queue.Count > 0) || _removePrefix > LogIndex.Zero || _isStopping)
            {
                Monitor.PulseAll(_gate);
            }
        }
    }

    public void Wake()
    {
        lock (_gate)
        {
            if (_queue.Count > 0 && !_isTaken)
            {
                Monitor.PulseAll(_gate);
            }
        }
    }

    /// <summary>Waits for work and takes all of it. False when there is none and there will be none.</summary>
    private bool TakeAll(List<PersistBatch> batches)
    {
        lock (_gate)
        {
            while (!_hasFailed && (_isTaken || (_queue.Count == 0 && _removePrefix == LogIndex.Zero && !_isStopping)))
            {
                Monitor.Wait(_gate);
            }

            _isTaken = true;
            return !_hasFailed && (TakeQueued(batches) || _removePrefix > LogIndex.Zero);
        }
    }

    private bool TakeQueued(List<PersistBatch> batches)
    {
        while (_queue.TryDequeue(out PersistBatch? batch))
        {
            batches.Add(batch);
        }

        _queuedBytes = 0;
        return batches.Count > 0;
    }

    private void RemoveRequestedPrefix(bool isWriteWaiting)
    {
        LogIndex lastRemoved;
        lock (_gate)
        {
            lastRemoved = _removePrefix;
            _removePrefix = LogIndex.Zero;
            _isRemoving = lastRemoved > LogIndex.Zero;
        }

        if (lastRemoved == LogIndex.Zero)
        {
            return;
        }

        LogIndex before = _store.PreviousIndex;
        bool isInterrupted = false;
        while (!isInterrupted && TryRemoveOldest(lastRemoved))
        {
            // Each removal syncs the folder, so removals and writes take turns.
            isInterrupted = isWriteWaiting || Queued.Batches > 0;
        }

        LogLink previous = _store.Previous;
        lock (_gate)
        {
            _removePrefix = isInterrupted ? LogIndex.Max(_removePrefix, lastRemoved) : _removePrefix;
            _isRemoving = false;
            Monitor.PulseAll(_gate);
        }

        if (previous.Index > before)
        {
            _onPrefixRemoved(previous);
        }
    }

    private bool TryRemoveOldest(LogIndex lastRemoved)
    {
        LogIndex before = _store.PreviousIndex;
        return _store.RemovePrefix(LogIndex.Min(lastRemoved, _store.Spans.First().Last)).Index > before;
    }

    /// <summary>Persists, and waits for room as long as the disk is full: nothing of it was promised to anyone yet.</summary>
    private void Persist(List<PersistBatch> batches, DiskWait? wait)
    {
        wait?.Enter();
        BeginWrite(wait);
        try
        {
            Delay.Wait();
            Persist(batches);
        }
        finally
        {
            EndWrite();
            wait?.Leave();
        }
    }

    private void BeginWrite(DiskWait? wait)
    {
        lock (_gate)
        {
            (_waiting, _waitsSince) = (wait, Environment.TickCount64);
        }
    }

    private void EndWrite()
    {
        lock (_gate)
        {
            _waiting = null;
            _latency.Record(_waitsSince, Environment.TickCount64);
        }
    }

    private void Persist(List<PersistBatch> batches)
    {
        bool wasFull = false;
        while (true)
        {
            try
            {
                _store.Persist(batches);
                if (wasFull)
                {
                    _onDiskFull(false);
                }

                return;
            }
            catch (DiskFullException error) when (!_isStopping)
            {
                if (!wasFull)
                {
                    wasFull = true;
                    _onDiskFull(true);
                }

                if (!TryPersistFirst(batches, _store.CountForRetry(batches, error)))
                {
                    WaitForRoom();
                }

                RemoveRequestedPrefix(isWriteWaiting: false);
            }
        }
    }

    private bool TryPersistFirst(List<PersistBatch> batches, int count)
    {
        if (count == 0)
        {
            return false;
        }

        List<PersistBatch> first = batches[..count];
        try
        {
            _store.Persist(first);
        }
        catch (DiskFullException error)
        {
            return TryPersistFirst(batches, _store.CountForRetry(first, error));
        }

        batches.RemoveRange(0, count);
        _onDurable(first[^1].Sequence);
        return true;
    }

    private void WaitForRoom()
    {
        long deadline = Environment.TickCount64 + _options.DiskFullRetryMs;
        lock (_gate)
        {
            // A batch that is queued meanwhile pulses too, but makes no room; removing old segments does.
            long left = _options.DiskFullRetryMs;
            for (; left > 0 && !_isStopping && _removePrefix == LogIndex.Zero; left = deadline - Environment.TickCount64)
            {
                Monitor.Wait(_gate, (int)left);
            }
        }
    }
}

/// <summary>The limits of the storage thread's queue.</summary>
internal sealed record StorageThreadOptions
{
    /// <summary>How many batches may wait.</summary>
    public int QueuedBatchesMax { get; init; } = 4096;

    /// <summary>
    /// How many bytes of records and snapshots may wait; a single larger batch is taken when nothing else waits.
    /// </summary>
    public long QueuedBytesMax { get; init; } = 64 * 1024 * 1024;

    /// <summary>How long to wait before a full disk is tried again.</summary>
    public int DiskFullRetryMs { get; init; } = 1000;
}
