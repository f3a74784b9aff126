using Wiber.Node.Raft;

namespace Wiber.Node.Storage;

/// <summary>
/// The only thread that writes and syncs the log, so a hanging disk blocks no heartbeat. The batches that queue during one sync share
/// the next (group commit). The callbacks run on this thread.
/// </summary>
internal sealed class StorageThread : IDisposable
{
    private readonly LogStore _store;
    private readonly StorageThreadOptions _options;
    private readonly Action<ulong> _onDurable;
    private readonly Action<Exception> _onFailed;
    private readonly Action<bool> _onDiskFull;
    private readonly Action<LogLink> _onPrefixRemoved;
    private readonly Thread _thread;

    private readonly object _gate = new();
    private readonly List<PersistBatch> _queue = [];
    private readonly WriteLatency _latency = new();
    private long _queuedBytes;
    private ulong? _lastSequence;
    private LogIndex _removePrefix = LogIndex.Zero;
    private bool _isRemoving;
    private volatile bool _isStopping;

    /// <summary>Starts the thread.</summary>
    /// <param name="store">The log. The caller disposes it.</param>
    /// <param name="options">Limits.</param>
    /// <param name="onDurable">Called with the sequence of the last batch that is durable, and so are all before it.</param>
    /// <param name="onFailed">Called once when the disk failed; nothing is written after that.</param>
    /// <param name="onDiskFull">Called with true when the disk is full, and with false when it has space again.</param>
    /// <param name="onPrefixRemoved">Called with the last entry of the removed segments.</param>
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

    /// <summary>Queues a batch for the next <see cref="Wake"/>. Returns false if the queue is full or the thread has stopped.</summary>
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
            _queue.Add(batch);
            _queuedBytes += bytes;
            return true;
        }
    }

    /// <summary>Starts to write the queued batches. It does not wait for the disk.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            if (_queue.Count > 0)
            {
                Monitor.PulseAll(_gate);
            }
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

    /// <summary>Blocks until the requested removals have ended.</summary>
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

    /// <summary>Writes the queued batches, unless the disk is full or failed, and ends the thread.</summary>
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
        try
        {
            for (List<PersistBatch> batches = []; TakeAll(batches); batches.Clear())
            {
                if (batches is [.., var last])
                {
                    MeasureAndPersist(batches);
                    RemoveRequestedPrefix(isWriteWaiting: true);
                    _onDurable(last.Sequence);
                }
                else
                {
                    RemoveRequestedPrefix(isWriteWaiting: false);
                }
            }
        }
        catch (Exception exception)
        {
            lock (_gate)
            {
                _isStopping = true;
                _queue.Clear();
                Monitor.PulseAll(_gate);
            }

            _onFailed(exception);
        }
    }

    /// <summary>Waits for work, and takes all queued batches. Returns false when the thread must end.</summary>
    private bool TakeAll(List<PersistBatch> batches)
    {
        lock (_gate)
        {
            while (_queue.Count == 0 && _removePrefix == LogIndex.Zero && !_isStopping)
            {
                Monitor.Wait(_gate);
            }

            batches.AddRange(_queue);
            _queue.Clear();
            _queuedBytes = 0;
            return batches.Count > 0 || _removePrefix > LogIndex.Zero;
        }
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

    private void MeasureAndPersist(List<PersistBatch> batches)
    {
        long startedMs = Environment.TickCount64;
        Delay.Wait();
        Persist(batches);
        lock (_gate)
        {
            _latency.Record(startedMs, Environment.TickCount64);
        }
    }

    /// <summary>Retries while the disk is full. That is safe, because none of the batches is acknowledged yet.</summary>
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
                    WaitForSpace();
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

    private void WaitForSpace()
    {
        long deadline = Environment.TickCount64 + _options.DiskFullRetryMs;
        lock (_gate)
        {
            // A batch that is queued meanwhile pulses too, but frees no space; removing old segments does.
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
