using Wiber.Node.Broker;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Model;
using Wiber.Node.Broker.StateStore;
using Wiber.Node.Raft;

namespace Wiber.Simulation.StateStore;

/// <summary>
/// A store in memory, for simulation and tests. What was written but not flushed can be lost, as a file that was not synced loses
/// its newest transactions when the machine fails.
/// </summary>
internal sealed class MemoryBrokerStore : IBrokerStore
{
    private readonly Lock _gate = new();
    private readonly List<BrokerDelta> _unflushed = [];
    private MemoryBrokerContents _flushed = new();

    /// <summary>The written job rows, flushed or not; null until the next search.</summary>
    private SortedSet<JobRowEntry>? _jobRows;

    /// <summary>As long as this is set, there is no room to write anything.</summary>
    public bool IsFull { get; set; }

    /// <summary>Makes everything written so far survive <see cref="LoseUnflushed"/>.</summary>
    public LogIndex Flush()
    {
        lock (_gate)
        {
            foreach (BrokerDelta delta in _unflushed)
            {
                _flushed.Apply(delta);
            }

            _unflushed.Clear();
            return _flushed.Applied.Index;
        }
    }

    /// <summary>Forgets what was written since the last flush. The broker on this store must be given up.</summary>
    public void LoseUnflushed()
    {
        lock (_gate)
        {
            _unflushed.Clear();
            _jobRows = null;
        }
    }

    /// <summary>An independent store with everything that was written so far.</summary>
    public MemoryBrokerStore Copy()
    {
        lock (_gate)
        {
            return new MemoryBrokerStore { _flushed = MemoryBrokerCodec.Decode(MemoryBrokerCodec.Encode(Fold())) };
        }
    }

    public BrokerState Load()
    {
        lock (_gate)
        {
            return Fold().ToState();
        }
    }

    public bool TryFindMessageId(int topic, ReadOnlySpan<byte> id, out MessagePlace place)
    {
        var key = new MessageIdKey(topic, id.ToArray());
        lock (_gate)
        {
            for (int newest = _unflushed.Count - 1; newest >= 0; newest--)
            {
                if (_unflushed[newest].MessageIds.TryGetValue(key, out place))
                {
                    return true;
                }
            }

            return _flushed.MessageIds.TryGetValue(key, out place);
        }
    }

    public KeyPlace? FindKey(KeyHash key)
    {
        lock (_gate)
        {
            Dictionary<KeyHash, KeyPlace> keys =
                _unflushed.FindLast(delta => delta.Compaction.Keys.ContainsKey(key))?.Compaction.Keys ?? _flushed.Keys;
            return keys.TryGetValue(key, out KeyPlace place) ? place : null;
        }
    }

    public IReadOnlyList<ProducedBatch> FindBatches(ProducerKey producer, ulong through) =>
    [
        .. Load().Producers.Where(row => row.Key == producer).SelectMany(row => row.Batches)
            .Where(batch => batch.Sequence <= through).OrderBy(batch => batch.Sequence),
    ];

    /// <summary>The calls of <see cref="SeekJobRow"/>.</summary>
    public long JobRowReads { get; private set; }

    public JobRowEntry? SeekJobRow(JobRowKey from)
    {
        lock (_gate)
        {
            JobRowReads++;
            if (_jobRows is null)
            {
                _jobRows = new SortedSet<JobRowEntry>(_flushed.JobRows, _flushed.JobRows.Comparer);
                _unflushed.ForEach(delta => MemoryBrokerContents.ApplyJobRows(delta.JobRows, _jobRows));
            }

            return _jobRows.GetViewBetween(new(from, null), new(from.Last, null)).Min is { Value: not null } found ? found : null;
        }
    }

    public OpenBlockRow? FindOpenBlock(int topic, int partition)
    {
        lock (_gate)
        {
            OpenBlockRow? found = _flushed.OpenBlocks.TryGetValue((topic, partition), out OpenBlockRow flushed) ? flushed : null;
            foreach (BrokerDelta delta in _unflushed)
            {
                foreach (OpenBlockRow row in delta.OpenBlocks)
                {
                    found = row.Topic == topic && row.Partition == partition ? row.After(found) : found;
                }
            }

            return found;
        }
    }

    public void ExcludeBlocks(int topic, int partition, long firstBlock, BlockProbe probe, Span<bool> excluded)
    {
        lock (_gate)
        {
            for (int position = 0; position < excluded.Length; position++)
            {
                if (_flushed.FieldFilters.TryGetValue((topic, partition, firstBlock + position), out FieldFilterRow row))
                {
                    excluded[position] = !MayMatch(row, probe);
                }
            }

            foreach (FieldFilterRow row in _unflushed.SelectMany(delta => delta.FieldFilters))
            {
                if (row.Topic == topic && row.Partition == partition
                    && row.Block >= firstBlock && row.Block - firstBlock < excluded.Length)
                {
                    excluded[(int)(row.Block - firstBlock)] = !MayMatch(row, probe);
                }
            }
        }
    }

    public void Write(BrokerDelta delta)
    {
        lock (_gate)
        {
            ThrowIfFull();

            if (_jobRows is not null)
            {
                MemoryBrokerContents.ApplyJobRows(delta.JobRows, _jobRows);
            }

            // The broker reuses the arrays of these rows.
            _unflushed.Add(delta with
            {
                Partitions = [.. delta.Partitions],
                Producers = [.. delta.Producers.Select(row => row with { Batches = [.. row.Batches] })],
                OpenBlocks = [.. delta.OpenBlocks],
            });
        }
    }

    public IBrokerSnapshot CreateSnapshot()
    {
        lock (_gate)
        {
            ThrowIfFull();
            MemoryBrokerContents contents = Fold();
            return new MemoryBrokerSnapshot(contents.Applied, MemoryBrokerCodec.Encode(contents));
        }
    }

    public void Install(SnapshotHeader header, Stream content)
    {
        using var copy = new MemoryStream();
        header.CopyContent(content, copy);
        MemoryBrokerContents contents = MemoryBrokerCodec.Decode(copy.ToArray());
        if (contents.Applied != header.Applied)
        {
            throw new InvalidSnapshotException($"the snapshot is of {contents.Applied}, but its header says {header.Applied}");
        }

        lock (_gate)
        {
            ThrowIfFull();
            (_flushed, _jobRows) = (contents, null);
            _unflushed.Clear();
        }
    }

    public void Dispose()
    {
        // Nothing is held that would need it.
    }

    private static bool MayMatch(FieldFilterRow row, BlockProbe probe) =>
        probe.MayMatchTime(row.TimestampUsMin, row.TimestampUsMax) && probe.MayMatchFields(row.Bits);

    private void ThrowIfFull()
    {
        if (IsFull)
        {
            throw new BrokerStoreFullException("the store in memory was told to be full");
        }
    }

    /// <summary>Everything written so far, in a copy unless all of it is flushed.</summary>
    private MemoryBrokerContents Fold()
    {
        if (_unflushed.Count == 0)
        {
            return _flushed;
        }

        MemoryBrokerContents contents = MemoryBrokerCodec.Decode(MemoryBrokerCodec.Encode(_flushed));
        _unflushed.ForEach(contents.Apply);
        return contents;
    }
}

/// <summary>A copy of a store in memory.</summary>
internal sealed class MemoryBrokerSnapshot(RollingHash applied, byte[] content) : IBrokerSnapshot
{
    public RollingHash Applied { get; } = applied;

    public long Length => content.Length;

    public int Read(long offset, Span<byte> buffer)
    {
        int bytes = (int)Math.Min(buffer.Length, content.Length - offset);
        content.AsSpan((int)offset, bytes).CopyTo(buffer);
        return bytes;
    }

    public void Dispose()
    {
        // Nothing is held that would need it.
    }
}
