using System.Runtime.InteropServices;
using Wiber.Client.Messages;
using Wiber.Node.Broker.Indexes;
using Wiber.Node.Broker.Topics;
using Wiber.Node.Raft;

namespace Wiber.Node.Broker.Reading;

/// <summary>
/// Readers that wait for a message with a field value, indexed by its <see cref="FieldHash"/>. A publish wakes only the readers of
/// its values, and the others later skip it unread. Thread-safe.
/// </summary>
internal sealed class FilteredWaiters
{
    private readonly Lock _gate = new();
    private readonly Dictionary<int, WatchedTopic> _topics = [];
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public FilteredWaiter Add(int topic, uint value)
    {
        var waiter = new FilteredWaiter(topic, value);
        lock (_gate)
        {
            WatchedTopic watched = CollectionsMarshal.GetValueRefOrAddDefault(_topics, topic, out _) ??= new WatchedTopic();
            (CollectionsMarshal.GetValueRefOrAddDefault(watched.Waiters, value, out _) ??= []).Add(waiter);
            _count++;
        }

        return waiter;
    }

    /// <summary>Ends a wait. Returns, by partition, the offset before which no message that arrived during the wait has the value.</summary>
    public KeyValuePair<int, long>[] Remove(FilteredWaiter waiter)
    {
        lock (_gate)
        {
            if (waiter.Checked is { } offsets)
            {
                return offsets;
            }

            WatchedTopic watched = _topics[waiter.Topic];
            HashSet<FilteredWaiter> waiters = watched.Waiters[waiter.Value];
            waiters.Remove(waiter);
            _count--;
            if (waiters.Count == 0 && watched.Waiters.Remove(waiter.Value) && watched.Waiters.Count == 0)
            {
                _topics.Remove(waiter.Topic);
            }

            return [.. watched.Checked];
        }
    }

    /// <summary>Wakes the readers of an entry's values. The applying thread calls it after each entry that stored messages.</summary>
    public void Wake(PartitionState partition, LogEntry entry, long baseOffset)
    {
        lock (_gate)
        {
            if (!_topics.TryGetValue(partition.Topic, out WatchedTopic? watched))
            {
                return;
            }

            int before = _count;
            bool isOpen = MessageBatchReader.TryOpen(entry.Body.Span, out MessageBatchReader batch, out _);
            Invariant.Require(isOpen);
            while (watched.Waiters.Count > 0 && batch.MoveNext())
            {
                Wake(watched, batch.Current);
            }

            watched.Checked[partition.Partition] = partition.StableOffset;
            if (_count < before)
            {
                partition.NoteReadEnd(entry.Index, baseOffset);
            }

            if (watched.Waiters.Count == 0)
            {
                _topics.Remove(partition.Topic);
            }
        }
    }

    /// <summary>Wakes all readers of the topics that were deleted, or replaced by a snapshot.</summary>
    public void WakeAll(Func<int, bool> isGone)
    {
        lock (_gate)
        {
            foreach ((int topic, WatchedTopic watched) in _topics.Where(each => isGone(each.Key)).ToArray())
            {
                Array.ForEach([.. watched.Waiters.Keys], value => Wake(watched, value));
                _topics.Remove(topic);
            }
        }
    }

    private void Wake(WatchedTopic watched, in MessageView message)
    {
        Wake(watched, message, MessageFields.Recipient, message.Recipient);
        Wake(watched, message, MessageFields.Key, message.Key);
        Wake(watched, message, MessageFields.Sender, message.Sender);
        MessageHeaderReader headers = message.Headers;
        while (headers.MoveNext())
        {
            Wake(watched, FieldHash.OfHeader(headers.Name, headers.Value));
        }
    }

    private void Wake(WatchedTopic watched, in MessageView message, MessageFields field, ReadOnlySpan<byte> value)
    {
        if (message.Has(field))
        {
            Wake(watched, FieldHash.Of(field, value));
        }
    }

    private void Wake(WatchedTopic watched, uint value)
    {
        if (!watched.Waiters.Remove(value, out HashSet<FilteredWaiter>? waiters))
        {
            return;
        }

        KeyValuePair<int, long>[] offsets = [.. watched.Checked];
        _count -= waiters.Count;
        foreach (FilteredWaiter waiter in waiters)
        {
            waiter.Checked = offsets;
            waiter.Woken.SetResult();
        }
    }

    private sealed class WatchedTopic
    {
        public Dictionary<uint, HashSet<FilteredWaiter>> Waiters { get; } = [];

        /// <summary>The stable offset of each partition after its last entry that was matched against the waiters.</summary>
        public Dictionary<int, long> Checked { get; } = [];
    }
}

/// <summary>One wait in <see cref="FilteredWaiters"/>.</summary>
internal sealed class FilteredWaiter(int topic, uint value)
{
    public int Topic => topic;

    public uint Value => value;

    /// <summary>Continuations must not run on the applying thread.</summary>
    public TaskCompletionSource Woken { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The checked offsets at the moment of waking; null until then.</summary>
    public KeyValuePair<int, long>[]? Checked { get; set; }
}
